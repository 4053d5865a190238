#!/usr/bin/env bash
# Exits with 1 if the processors are busy for more than a tenth of the next seconds. The measurements call it while nothing of their own runs.
#
#   scripts/measure/require-idle.sh [SECONDS]   default: 3
#
# ALLOW_BUSY=1 skips the check, for a run whose figures do not count. So does a system without /proc/stat; PROC_STAT names another file for tests.
# The load average would not do: it lags by a minute, and counts processes that only wait for the disk.
set -euo pipefail

seconds=${1:-3} stat=${PROC_STAT:-/proc/stat}
[[ -z ${ALLOW_BUSY:-} && -r $stat ]] || exit 0

# The columns are user, nice, system, idle, iowait, irq, softirq and steal.
{ cat "$stat"; sleep "$seconds"; cat "$stat"; } | LC_ALL=C awk -v seconds="$seconds" '
  $1 == "cpu" { used = $2 + $3 + $4 + $7 + $8; busy = used - busy; all = used + $5 + $6 + $9 - all; cores = 0 }
  $1 ~ /^cpu[0-9]/ { cores++ }
  END {
    if (busy <= all / 10) exit
    printf "the machine is busy: other processes used %.2f of its %d cores for %s s, and a measurement allows %.2f\n", cores * busy / all, cores, seconds, cores / 10
    exit 1
  }' >&2
