name: Update Go modules

on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  actions: write
  contents: write
  pull-requests: write

jobs:
  update:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # go.mod names an earlier commit of the client
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache: false
      - run: .ci/update-modules.sh
      - name: Open a pull request
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          if git diff --quiet; then exit 0; fi
          git switch -c update-go-modules
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          git commit -a -m 'Update the Go modules'
          make pin
          git diff --quiet || git commit -a -m 'Pin the updated client'
          git push --force origin HEAD
          [ -n "$(gh pr list --head update-go-modules --json number --jq '.[].number')" ] || gh pr create --fill --head update-go-modules
          gh workflow run ci.yml --ref update-go-modules # a push with this token starts no workflow
