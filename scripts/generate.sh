#!/usr/bin/env bash
# Rewrites every file that is generated from the code. Each generator is the test that otherwise checks its file.
# Golden files of stored formats and of expected results are left alone: a difference in them is a finding.
set -euo pipefail
cd "$(dirname "$0")/.."

# One package at a time, because several write to the same page.
generate() { UPDATE=1 go test -count=1 -vet=off -p 1 "$@"; }

generate ./broker -run TestCompatPage -update # first, because it writes Go code
generate ./broker/state -run TestFormatPageLists -update
generate ./config -run TestReferencePage
generate ./internal/topicattr
generate ./broker/internal/offsets ./internal/adminaccess ./cmd/internal/node/founding -run TestDesignPage
generate ./console -run TestDescription -update
make -s console
generate ./cmd/internal/configcmd -run TestExampleClusterFiles
generate ./cmd/internal/boards -run 'TestFilesAre|TestPageLists'
generate ./cmd/internal/cli -run 'TestCommandsPage|TestReleased' -update
