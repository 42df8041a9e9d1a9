name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:
    inputs:
      make:
        description: Arguments for make, instead of the usual checks
        type: string
        required: true

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}-${{ inputs.make }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.make && 350 || 120 }}
    # The tests install their clients from Debian, and need root to create network
    # namespaces and mount file systems.
    container:
      image: golang:1.26-trixie
      options: --privileged --init
    steps:
      - name: Install system packages
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends \
            default-jdk-headless iproute2 maven nodejs npm procps python3 python3-venv

      - name: Install micromamba, which fetches MinIO and mc
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # upgrade tests build the previous release, and linters read the history
          persist-credentials: false

      - name: Test
        run: |
          git config --global --add safe.directory '*'
          .ci/run ${{ inputs.make }}

      - name: Keep failing histories and fuzz inputs
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: evidence ${{ inputs.make }}
          if-no-files-found: ignore
          path: |
            bin/evidence
            services/**/testdata/fuzz
            shared/**/testdata/fuzz
