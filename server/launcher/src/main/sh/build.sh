# shellcheck shell=sh disable=SC2154  # the launcher sets command, dist, home, java and self
# The part of the launcher that builds a checkout. A release does not contain it.

# Maven's last step creates this file (server/launcher/pom.xml), so a build that fails or is killed leaves none.
built=$dist/built
build_log=$home/target/build.log

# Prints a source that has changed since the build. Folders count too, because their time shows that a file is gone.
changed_source() {
  (cd "$home" && find pom.xml ./*/pom.xml server/*/pom.xml walio/src/main pagestore/src/main raft/src/main \
    mvcc/src/main native-bench/src/main server/*/src/main -newer "$built" -print -quit 2>/dev/null) || true
}

is_current() {
  [ -e "$built" ] && capture changed_source && [ -z "$captured" ]
}

# Turns Maven's log into one line for each module.
show_progress() {
  while IFS= read -r line; do
    case $line in
      "[INFO] Building Plinth "*:*/*"]")
        name=${line#*Plinth }
        echo "plinth: [${line##*\[} ${name%%:*}"
        ;;
      "[INFO] Downloading from "*)
        [ -n "${is_downloading:-}" ] || echo "plinth: downloading libraries, which the first build needs"
        is_downloading=yes
        ;;
    esac
  done
}

# Builds only what runs: no tests, no linter, no benchmarks. Maven and the compiler end too soon to gain from the JVM's
# optimizing compiler.
run_maven() {
  # New files instead of overwritten ones, because a running member still reads the old jars. This also drops old
  # versions of libraries.
  rm -rf "$dist"
  : >"$home/target/build.started"
  cd "$home" || exit
  JAVA_HOME=${java%/bin/java} MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseParallelGC ${MAVEN_OPTS:-}" \
    mvn -B -T 2 package -Dmaven.test.skip -Denforcer.skip -pl server/launcher -am </dev/null 2>&1 |
    tee "$build_log" | show_progress
  if [ ! -e "$built" ]; then
    grep -m 20 '^\[ERROR\]' "$build_log" || true
    fail "the build failed; see $build_log"
  fi
  # A source that was saved during the build must count as changed.
  touch -r "$home/target/build.started" "$built"
}

# If several commands start at once, the first one builds and the others wait for it.
build_if_needed() {
  if [ "${PLINTH_BUILD:-}" = off ]; then
    [ -d "$dist/lib/modules" ] || fail "the project is not built, and PLINTH_BUILD is off"
    return
  fi
  ! is_current || return 0
  need_pipes "building the checkout"
  if ! command -v mvn >/dev/null || [ ! -w "$home" ]; then
    [ -e "$built" ] || fail "the project is not built yet. The build needs Maven (package maven), and writes to $home"
    echo "plinth: running an old build: $(changed_source) has changed, but a build needs Maven and writes to $home" >&2
    return
  fi
  mkdir -p "$home/target"
  (
    if command -v flock >/dev/null && ! flock -n 9; then
      echo "plinth: another plinth command is building; waiting for it"
      flock 9
    fi
    ! is_current || exit 0
    if [ -e "$built" ]; then
      echo "plinth: $(changed_source) has changed; building again"
    else
      echo "plinth: the project is not built yet; building it, which takes about a minute"
    fi
    run_maven
    [ "$command" != train ] || exit 0
    # Training only makes later starts faster, so nothing waits for it. It ends by itself.
    PLINTH_BUILD=off nice "$self" train </dev/null >"$home/target/training.log" 2>&1 9>&- &
  ) >&2 9>"$home/target/build.lock"
}
