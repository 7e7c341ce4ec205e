# SPDX-License-Identifier: GPL-2.0
# Runs .ci/run, which is `make check`, in a Debian container.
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
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results
          path: /cache/results
