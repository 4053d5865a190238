# The checks that are too slow for every change, or whose result changes without a commit.
name: Scheduled

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  campaign:
    uses: ./.github/workflows/make.yml
    with:
      target: campaign

  vulnerabilities:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4.2.2
      - uses: actions/setup-go@v5.5.0
        with:
          go-version-file: deploy/pack/go-version
      - run: scripts/vulncheck.sh latest
