# Runs the code blocks of a page. The script that sources this sets page and work, and defines fail and run_filled.

# position HEADING N: the number, among all code blocks of the page, of the Nth one below a heading.
position() {
  awk -v heading="$1" -v n="$2" '!code && sub(/^#+ /, "") { here = $0 == heading } /^```/ && (code = !code) { all++; if (here && ++seen == n) print all }' "$page" |
    grep . || fail "the page has no block $2 below $1"
}

# block HEADING N prints that code block.
block() {
  local at
  at=$(position "$@") || exit
  awk -v at="$at" '/^```/ { code = !code; seen += code; next } code && seen == at' "$page"
}

# follow HEADING N runs a code block. In a transcript, as in those of test/manual, the lines that start with "$ " are the commands.
follow() {
  local text line
  text=$(block "$@")
  if [[ $text != '$ '* ]]; then run_filled -euxo "$text"; return; fi
  sed -n 's/^\$ //p' <<<"$text" | while read -r line; do
    echo "\$ $line"
    run_filled -euo "$line" </dev/null 2>&1 || exit
  done | tee "$work/transcript"
  [ -z "${RECORD:-}" ] || record "$(position "$@")"
}

# record POSITION writes the last transcript into a code block of the page, and of its translation if it has one.
record() {
  local file
  for file in "${page%.md}".*md; do
    awk -v at="$1" -v transcript="$work/transcript" '/^```/ { code = !code; seen += code } !(code && seen == at) { print; next }
      /^```/ { print; while ((getline line <transcript) > 0) print line }' "$file" >"$work/page"
    cp "$work/page" "$file"
  done
}
