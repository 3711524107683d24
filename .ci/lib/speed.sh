# shellcheck shell=bash
# Tells a loss of speed from the noise of a shared machine. SpeedGuardTest tests it. Needs the option pipefail.

# COMMAND...: runs a comparison of "plinth bench" that has --against, up to three times. Fails if the same figure is
# worse in all three runs, or if a run fails for another reason. A comparison has up to 20 figures, and noise alone
# often makes one of them worse in a single run.
guard_speed() {
  local run status worse always_worse output=target/speed.txt
  mkdir -p target
  for run in 1 2 3; do
    status=0
    "$@" | tee "$output" || status=$?
    [ $status = 1 ] || return $status
    worse=$(sed -n 's/^worse than before: \(.*\): x[^:]*$/\1/p' "$output")
    [ -n "$worse" ] || return $status
    [ $run != 1 ] || always_worse=$worse
    if ! always_worse=$(grep -Fx -e "$always_worse" <<<"$worse"); then
      echo "speed: passed, because each figure was within the limit in at least one run"
      return 0
    fi
    printf 'speed: worse in every run so far (%s of 3):\n%s\n' $run "$always_worse"
  done
  return 1
}
