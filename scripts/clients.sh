#!/usr/bin/env bash
# Fetches and builds the stock clients and the console's tools. Each suite does that on first use, but "make ci" does it beforehand, so that
# compilers do not run beside tests in real time. The results are kept in the user's cache, from which a fresh clone of the same sources copies them.
set -euo pipefail
cd "$(dirname "$0")/.."

targets=(test/compat/target test/compat/java/target test/compat/v5/target console/web/node_modules)
sources=(test/compat/{java,cpp,node} test/compat/v5/{java,java-5.0.7,node,python} examples/{junit,pytest} scripts/compat-*.sh scripts/peers/rocketmq console/web/package*.json)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftmq/clients
kept=$cache/$(git ls-files -zco --exclude-standard "${sources[@]}" | xargs -0 sha256sum | sha256sum | cut -c1-16)
if [ -d "$kept" ]; then
  for target in "${targets[@]}"; do [ -e "$target" ] || cp -R "$kept/$target" "$target"; done
fi

for client in go java-4.9.8 java-5.5.1 spring-2.3.6 cpp node; do scripts/compat-pair.sh "$client" build; done
scripts/compat-v5.sh all build
[ -d "$kept" ] && diff -q {"$kept"/,}console/web/node_modules/.package-lock.json >/dev/null ||
  npm ci --prefix console/web --no-audit --no-fund --prefer-offline --fetch-retries=5
for module in test/compat test/compat/v5 test/console examples/go-test; do go test -C "$module" -vet=off -c -o /dev/null .; done

if [ ! -d "$kept" ]; then
  rm -rf "$cache" && mkdir -p "$cache"
  partial=$(mktemp -d -p "$cache")
  tar -c --no-wildcards-match-slash --exclude='target/home' --exclude='target/*/home' "${targets[@]}" | tar -x -C "$partial" # a home has the logs and offsets of earlier runs
  mv "$partial" "$kept"
fi
