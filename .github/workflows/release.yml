# SPDX-License-Identifier: GPL-2.0
# Builds the packages, the image and the chart from a tag, and makes a draft of the release with them.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:13
      # As in check.yml.
      options: --privileged --init
      volumes:
        - /mnt/dst-cache:/cache
    env:
      DST_CACHE: /cache
    steps:
      - uses: actions/checkout@v4
      - run: .ci/release "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/release

  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --notes 'See CHANGELOG.md.' ./*
        env:
          GH_TOKEN: ${{ github.token }}
