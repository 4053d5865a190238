# median sorts v[1..n] and returns its median. The scripts that print medians put this file before their awk programs.
function median(v, n, i, j, x) {
  for (i = 2; i <= n; i++) { x = v[i]; for (j = i - 1; j > 0 && v[j] > x; j--) v[j + 1] = v[j]; v[j + 1] = x }
  return (v[int((n + 1) / 2)] + v[int(n / 2) + 1]) / 2
}
