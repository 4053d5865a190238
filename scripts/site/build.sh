#!/usr/bin/env bash
# Builds the manual as a site in dist/site. A broken link or anchor fails the build. Needs Python 3.15 or later with
# venv. The generator is installed into the user's cache directory, once for each version of requirements.txt.
set -euo pipefail
cd "$(dirname "$0")"

venv=${XDG_CACHE_HOME:-$HOME/.cache}/raftmq/site-$(cksum <requirements.txt | cut -d' ' -f1)
if [ ! -e "$venv/installed" ]; then
  python3 -m venv --clear "$venv"
  "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile --requirement requirements.txt
  touch "$venv/installed"
fi
NO_MKDOCS_2_WARNING=1 "$venv/bin/mkdocs" build --strict
echo "To read it, run: python3 -m http.server -b 127.0.0.1 -d dist/site   (search does not work in opened files)"
