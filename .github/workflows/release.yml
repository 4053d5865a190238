# Builds the files of a tagged release, and attaches them to a draft. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/ci.yml

  draft:
    needs: checks
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4.2.2
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5.5.0
        with:
          go-version-file: deploy/pack/go-version
      - run: scripts/vulncheck.sh latest
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring
      - run: make packages VERSION="${GITHUB_REF_NAME#v}"
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." $(find dist -maxdepth 1 -type f)
        env:
          GH_TOKEN: ${{ github.token }}
