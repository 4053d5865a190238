#!/usr/bin/env bash
# Looks for known vulnerabilities that the program can reach, in its modules and in the standard library (govulncheck).
#
#   scripts/vulncheck.sh           against the database of the version below
#   scripts/vulncheck.sh latest    against the newest one, for releases and the scheduled workflow
#
# The standard library is that of the toolchain in deploy/pack/go-version, with which releases are built. The database comes as the
# Go module golang.org/x/vulndb, so it needs what modules need and no other host. If one of these cannot be downloaded, the script says so.
# It then fails if a version was given, and otherwise exits with 0, so that everyday checks work offline.
set -euo pipefail
cd "$(dirname "$0")/.."

database=golang.org/x/vulndb@${1:-v0.0.0-20261105234957-e22db6528018}
export GOTOOLCHAIN=go$(cat deploy/pack/go-version) GOBIN=$(mktemp -d)
trap 'rm -rf "$GOBIN"' EXIT
if ! go version || ! go install golang.org/x/vuln/cmd/govulncheck@v1.11.0 || ! module=$(cd /tmp && go mod download -json "$database"); then
  echo "NOT CHECKED for known vulnerabilities: govulncheck, $database or $GOTOOLCHAIN cannot be downloaded"
  exit $(($# > 0))
fi
dir=$(sed -n 's/^\t"Dir": "\(.*\)",*$/\1/p' <<<"$module")
echo "govulncheck against $database, $(find "$dir/data/osv" -name 'GO-*.json' | wc -l) entries"
"$GOBIN/govulncheck" -db "file://$dir/data/osv" ./... | sed -E '/^ +#([2-9]|[0-9]{2,}): /d' # one trace for each
