# shellcheck shell=sh disable=SC2154,SC2034  # the launcher sets the inputs, and the other parts use the results
# The part of the launcher that takes a command from its checks to the start of its JVM. It reads the other parts:
#   java.sh      finds Java and the jars
#   flags.sh     chooses the JVM's flags, from the user's options (options.sh) and the process's limits (limits.sh)
#   checks.sh    checks what a JVM needs from its surroundings
#   build.sh     builds a checkout
#   training.sh  makes AOT caches and class archives

# shellcheck source=server/launcher/src/main/sh/java.sh
. "$scripts/java.sh"

# Replaces the shell with a command. $1 names its jars (see find_jars), $2 is the function that prints its flags, and $3
# its main class. The rest are its arguments.
start() {
  jar_set=$1 flags=$2 main_class=$3
  shift 3
  prepare_start "$@"
  # By default, glibc uses up to eight memory pools (arenas) per core, each with 64 MiB of address space. Most threads
  # allocate little and would waste them.
  arenas=2
  [ "$address_mib" -ge 2048 ] || arenas=1
  export PLINTH_USER_MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-}" MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-$arenas}"
  if [ -n "$is_member" ]; then
    find_resources
    # Once glibc has freed a large block, it keeps such blocks for reuse. A fixed threshold returns them at once.
    [ "$memory_mib" -ge $little_memory_mib ] || export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-131072}"
  fi

  find_jars "$jar_set"
  case $jar_set in
    ctl) capture eval "common_flags; $flags; archive_flags ctl" || true ;;
    disk) capture eval "common_flags; $flags" || true ;;
    *)
      capture eval "common_flags; $flags; archive_flags server" || true
      command_flags=$captured
      capture path_flags
      # shellcheck disable=SC2086  # split the flags into words
      start_java "$command_flags" $captured --class-path "$class_path" "$main_class" "$@"
      ;;
  esac
  start_java "$captured" --class-path "$class_path" "$main_class" "$@"
}

# The same for a command that starts members through this launcher. Java needs pipes to start a program.
start_with_members() {
  need_pipes "plinth $command"
  export PLINTH_LAUNCHER="$self"
  start "$@"
}

# Runs the function $1 of training.sh. The rest are its arguments.
run_training() {
  need_pipes "plinth $command"
  jar_set=
  prepare_start "$@"
  # shellcheck source=server/launcher/src/main/sh/training.sh
  . "$scripts/training.sh"
  hide_java_variables
  "$@"
}

print_java_home() {
  find_java
  [ -n "$java" ] || fail "Java $java_release or later is needed"
  echo "${java%/bin/java}"
}

# Sets "is_member" for the arguments of "plinth server". Only a running server takes all of the user's options for the
# JVM.
check_if_member() {
  case ${1:-} in --version | -version | --help | -help | -h) return 0 ;; esac
  case " $* " in *" --check "* | *" -check "*) ;; *) is_member=yes ;; esac
}

# Finds Java, builds a checkout, and ends the launcher if a JVM cannot run here. The arguments are those of the command.
prepare_start() {
  # The folder that contains /proc and /sys. Tests of flags.sh have their own.
  system_root=
  # shellcheck source=server/launcher/src/main/sh/flags.sh
  . "$scripts/flags.sh"
  # shellcheck source=server/launcher/src/main/sh/checks.sh
  . "$scripts/checks.sh"

  check_processor
  find_process_limits
  check_limits
  find_java
  [ -n "$java" ] ||
    fail "Java $java_release or later is needed: install such a JDK (for example Temurin) or set JAVA_HOME to one"
  # A later JVM may have dropped some of our flags. They must neither stop it nor add warnings to a command's output.
  # The same goes for the JVM's own variables, which are often set for all programs of a machine, and for an older Java.
  tolerance=
  [ "$java_feature" = $java_release ] && [ -z "$tool_options$jdk_options$last_options" ] ||
    tolerance="-XX:+IgnoreUnrecognizedVMOptions -XX:-PrintWarnings"
  if [ -n "$is_checkout" ]; then
    # shellcheck source=server/launcher/src/main/sh/build.sh
    . "$scripts/build.sh"
    build_if_needed
  fi
  link=$dist/lib/launcher/$server_name
  check_directory "$@"
  check_installation
  check_executable_memory
  # As in etcd, only a member and the commands that hold a lock react to an ignored SIGINT.
  case " $command $jar_set $* " in
    " server server "* | " ctl "*" lock "* | " ctl "*" elect "*) check_signals INT ;;
    *) check_signals '' ;;
  esac
  started_as=
  [ "$command" != server ] || name_process
}

# ps and pgrep show the name under which a program was started, so the server starts Java through a link. A release
# contains these links, and a checkout makes them.
name_process() {
  # shellcheck disable=SC3013  # all shells have -ef
  if [ "$link" -ef "$java" ] || { [ -n "$is_checkout" ] && ln -sf "$java" "$link" 2>/dev/null; }; then
    # Scripts also look for a command line that begins with "etcd", or contains the path that they started. The shell
    # only passes a bare name to a program that it has found in PATH.
    case "$server_name $link" in
      *=*) [ -n "$signal_reset" ] || java=$link ;;
      *:* | "plinth "*) java=$link ;;
      *)
        export PATH="${link%/*}:$PATH"
        java=etcd started_as=-Dplinth.started.as=$0 user_variables=
        ;;
    esac
  fi
}
