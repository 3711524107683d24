# shellcheck shell=bash
# The speed guard: compares this build with the last release. SpeedGuardTest tests it. Needs the option pipefail.
#
# Each line of .ci/speed.tsv has a load, a figure, and the expected ratio of this build to that release.

# LAST_RELEASE: the launcher of that release. Leaves the measured ratios in target/speed.tsv.
#
# Puts, events and pages each have a load of their own at a single member, so that other work does not hide their cost.
#
# The unmeasured load must last until the optimizing compilers have done most of their work, or their CPU time would
# count for the calls. On two slow cores, that takes a sole member up to a minute, and three members twice as long.
guard_speed() {
  mkdir -p target
  {
    measure_speed "$1" --members 1 --warm-up-seconds 60 --case writes,events,pages,gets,one-client &&
      measure_speed "$1" --members 3 --warm-up-seconds 120 --case updates,light,large
  } 3>target/speed-all.tsv && judge_speed .ci/speed.tsv target/speed-all.tsv target/speed.tsv
}

# LAST_RELEASE FLAG...: writes the median ratios of three runs to descriptor 3.
#
# In each run, both builds are up and take turns every second, because a virtual machine's speed drifts by a tenth within
# a minute. Each run has new processes, because Java does not compile the same code equally well each time.
#
# The first rounds of each load make the compilers work again, however long the unmeasured load was. There must be so
# many rounds that those do not decide the median.
#
# By default, release 0.5.0 would warm itself up during the rounds, and that CPU time would count for their calls.
measure_speed() {
  local run
  for run in 1 2 3; do
    rm -f target/speed-run$run.tsv
    ./plinth bench go-client --peer "release=$1 server --warm-up=false" --peer 'this=./plinth server' --seconds 1 \
      --rounds 37 --go-load "$PLINTH_PEERS/bin/go-load" --record target/speed-run$run.tsv "${@:2}" || return
  done
  LC_ALL=C sort -t $'\t' -k 1,2 -k 3,3g target/speed-run[123].tsv | awk -F '\t' '++seen[$1 FS $2] == 2' >&3
}

# EXPECTED MEASURED OUTPUT: fails if a ratio is out of bounds, or if only one of the files has a load. Writes the measured
# ratios of the expected figures to OUTPUT.
#
# CPU time may differ from its expected ratio by a factor of 1.15 in either direction. A larger gain must be recorded,
# or it would hide a later loss. As 1.15 squared is below 4/3, a third more CPU time always fails. Rates and latencies
# depend on the disk and vary more, so they may be worse by a factor of 1.25.
judge_speed() {
  LC_ALL=C awk -F '\t' -v output="$3" '
    function fail(text) { print "speed: " text; failures++ }
    BEGIN { printf "" >output }
    FILENAME == ARGV[1] { measured[$1 FS $2] = $3; unexpected[$1]; next }
    { figures++; delete unexpected[$1] }
    !(measured[$1 FS $2] > 0) { fail("not measured: " $1 ": " $2); next }
    {
      ratio = measured[$1 FS $2]
      print $1 FS $2 FS ratio >output
      loss = $2 ~ /per second/ ? $3 / ratio : ratio / $3
      isCpu = $2 ~ /^CPU/
      text = sprintf("%s: %s: x%.2f, expected x%.2f", $1, $2, ratio, $3)
      if (loss > (isCpu ? 1.15 : 1.25)) fail("worse: " text)
      else if (isCpu && loss < 1 / 1.15) fail("better, so copy its line from " output " to " FILENAME ": " text)
    }
    END {
      for (load in unexpected) fail("no expected ratio: " load)
      if (!figures) fail("no figure is expected")
      if (!failures) print "speed: all " figures " figures are as expected"
      exit failures > 0
    }' "$2" "$1"
}
