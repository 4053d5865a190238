# One job of the other workflows: runs some stages of a target, and passes on which tests they ran.
name: Make

on:
  workflow_call:
    inputs:
      target:
        type: string
        default: ci
      stages:
        type: string
        default: ""

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.target == 'campaign' && 330 || 60 }}
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # the tests create network namespaces and mount loop devices
    steps:
      - uses: actions/checkout@v4.2.2
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
      - uses: mamba-org/setup-micromamba@v2.0.5
      - uses: actions/download-artifact@v4.3.0
        with:
          pattern: test-results *
          path: test-results
          merge-multiple: true
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run "$TARGET"
        env:
          TARGET: ${{ inputs.target }}
          STAGES: ${{ inputs.stages }}
          MINUTES: 300 # of a campaign, which cannot resume on a new runner
      - uses: actions/upload-artifact@v4.6.2
        with:
          name: test-results ${{ inputs.stages || inputs.target }}
          path: test-results
          if-no-files-found: ignore
          overwrite: true
