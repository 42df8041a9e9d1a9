name: Long tests

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        make:
          - test-long SUITES=UNIT
          - test-long SUITES=SYSTEM
          - consistency-bites
          - simulation-bites
          - race-faults
          - simulation
          - lifetime
          - upgrades
          - clients-test
          - release-test
          - fuzz FUZZTIME=3m
          - vulnerabilities
    uses: ./.github/workflows/ci.yml
    with:
      make: ${{ matrix.make }}
