# shellcheck shell=bash
# What .ci/run and .ci/release share. Both read it from the top of the checkout.

note() { printf '\n== %s (%d s since the start)\n' "$1" "$SECONDS"; }

duration() { printf '%d min %02d s' $(($1 / 60)) $(($1 % 60)); }

need() { # PROGRAM PACKAGE: installs the Debian package if the program is missing
  command -v "$1" >/dev/null && return
  [ "$(id -u)" = 0 ] || { echo "ci: $1 is missing: install $2" >&2; exit 1; }
  [ -n "${apt_updated:-}" ] || { apt-get -qq update; apt_updated=1; }
  DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "$2" >/dev/null
}

# Whether tests can limit CPU time, memory and disks in groups of their own. Under cgroup v2, a group that has processes
# cannot pass these controllers on, unless it is the machine's root. By default, a container sees only such a group.
enable_control_groups() {
  local top=/sys/fs/cgroup
  if [ -e $top/cgroup.controllers ]; then
    echo +cpu +memory +io 2>/dev/null >$top/cgroup.subtree_control
  else
    [ -w $top/cpu ] && [ -w $top/memory ] && [ -w $top/blkio ]
  fi
}

# [PEERS]: ends the script at once, instead of after the first tests, if something is missing that it cannot install.
require_machine() {
  local bin=${1:-.peers}/bin problem=
  if [ "$(id -u)" != 0 ]; then
    problem="needs root, because tests mount file systems and make network namespaces"
  elif ! enable_control_groups; then
    problem="needs control groups for CPU, memory and disks. Start a container with --privileged --cgroupns=host"
  elif ! command -v apt-get >/dev/null; then
    problem="needs Debian, from which it takes etcd and other programs"
  elif ! ./plinth --print-java-home >/dev/null; then
    problem="needs a JDK 25 or later"
  elif ! command -v micromamba >/dev/null && ! { [ -x "$bin/kube-apiserver" ] && [ -x "$bin/actionlint" ]; }; then
    problem="needs micromamba on PATH, to download kube-apiserver and actionlint from conda-forge"
  fi
  [ -z "$problem" ] || { echo "ci: $0 $problem. \"mvn verify\" needs only Maven and a JDK 25" >&2; exit 1; }
}

# Provides all that tests would otherwise skip themselves for, and makes Maven run on the project's JDK.
prepare_all_tests() {
  need mkfs.ext4 e2fsprogs
  need mkfs.xfs xfsprogs
  need ip iproute2
  need busybox busybox-static
  JAVA_HOME=$(./plinth --print-java-home)
  export JAVA_HOME PLINTH_PEERS=${1:-$PWD/.peers} PLINTH_BUILD=off MAVEN_OPTS=-XX:+UseSerialGC
  .ci/get-peers.sh "$PLINTH_PEERS" --bbolt
  need_programs kube-apiserver
}

# PROGRAM...: downloads those that are missing from conda-forge into $PLINTH_PEERS/bin. get-programs.sh lists them.
need_programs() { .ci/get-programs.sh "$PLINTH_PEERS" "$@"; }

# Runs Maven on code that is already compiled. By default, a new jar of one module makes it compile all later ones. Goes
# on after a failure, so that one run shows all of them. Maven then exits with 0, and only its log tells.
mvn_again() {
  mkdir -p target
  mvn -B -ntp --fail-never -Dmaven.compiler.useIncrementalCompilation=false "$@" | tee target/maven.log
  grep -q '^\[INFO\] BUILD SUCCESS' target/maven.log
}

forget_reports() { find . -type d -path '*/target/*-reports' -prune -exec rm -rf {} +; }
