# Publishes a version tag under this repository's name: see docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]

permissions: {}

# Two runs at once could both move the tag latest.
concurrency: release

defaults:
  run:
    shell: bash

env:
  REGISTRY: ghcr.io/${{ github.repository }}

# The jobs are separate so that a failed upload is repeated with the same files.
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    permissions:
      contents: read
    container: golang:1.26-bookworm # the system that docs/guide/verify.md names for a rebuild
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends zip
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build the release
        run: |
          git config --global --add safe.directory "$PWD"
          make release REGISTRY="$REGISTRY" PACKAGE_VERSION="${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: bin/release
          compression-level: 0
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: bin/release
      - name: Push the images and the chart
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          make publish
      - name: Attach the files to the GitHub release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: .github/upload-release.sh "$GITHUB_REF_NAME" bin/release
