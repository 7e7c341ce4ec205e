# SPDX-License-Identifier: GPL-2.0
# Runs .ci/run, which is `make check` and `make check-full`, in a Debian container.
name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:13
      # The tests mount file systems.
      options: --privileged --init
      # They mount overlays on the cache, so it should not be on the container's own overlay.
      volumes:
        - /mnt/dst-cache:/cache
    env:
      DST_CACHE: /cache
    steps:
      - uses: actions/checkout@v4
      # The next two actions need these.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates bzip2 zstd
      # The tests of the CSI driver get Kubernetes from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      # The scripts rebuild what is out of date. A new month starts with an empty cache, and so with new packages.
      - id: month
        run: date +month=%Y-%m >> "$GITHUB_OUTPUT"
      - uses: actions/cache@v4
        with:
          path: |
            /cache/build
            /cache/howto-*
            /cache/kubernetes-*
            /cache/lint
            /cache/qemu
            /cache/rootfs
            /cache/uml-plain-*
            ~/.cache/go-build
            ~/go/pkg/mod
          key: check-${{ steps.month.outputs.month }}-${{ github.sha }}
          restore-keys: check-${{ steps.month.outputs.month }}-
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results
          path: /cache/results
