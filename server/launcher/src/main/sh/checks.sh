# shellcheck shell=sh disable=SC2154,SC2034  # the launcher and limits.sh set the inputs, and the launcher uses the rest
# The part of the launcher that deals with surroundings in which a Go program runs, but a JVM would not. If there is no
# way around, it ends with one line that names the cause and the remedy. In ordinary surroundings, it starts no program.

# Plinth makes system calls by number, and knows the numbers only for these processors.
check_processor() {
  if [ -r /proc/sys/kernel/arch ]; then
    read -r processor </proc/sys/kernel/arch
  else
    # Starting uname takes time, and these dynamic linkers give the same answer.
    ! has_glibc || return 0
    capture uname -m
    processor=$captured
  fi
  case $processor in
    x86_64 | aarch64) ;;
    *) fail "Plinth runs only on x86-64 and arm64, but this processor is $processor; use another machine" ;;
  esac
}

check_limits() {
  if [ -n "$is_member" ]; then
    set -- 1024 256 150 "$member_tasks"
  else
    set -- "$jvm_address_mib" 192 100 "$tool_tasks"
  fi
  if user_mib -Xmx -XX:MaxHeapSize= && [ $((value + jvm_address_mib)) -gt "$1" ]; then
    set -- $((value + jvm_address_mib)) "$2" "$3" "$4"
  fi
  [ "$address_mib" -ge "$1" ] ||
    fail "the limit on the address space (ulimit -v, LimitAS) is $address_mib MiB; raise it to at least $1 MiB for Java"
  [ "$data_mib" -ge "$2" ] ||
    fail "the limit on the data segment (ulimit -d, LimitDATA) is $data_mib MiB; raise it to at least $2 MiB for Java"
  [ "$files" -ge "$3" ] ||
    fail "the limit on open files (ulimit -n, LimitNOFILE) is $files; raise it to at least $3 for Java"
  [ "$tasks" -ge "$4" ] ||
    fail "the limit on threads (TasksMax, pids.max, ulimit -u, LimitNPROC) leaves $tasks; raise it, because Java needs $4"
}

# Only a JVM can find out whether it may make memory executable, which takes 10 ms. A member always asks, because
# /proc does not show PR_SET_MDWE. A tool asks only under systemd, or with more seccomp filters than process 1, which has
# those of a container. With such a small heap, the JVM ends right after its own check.
check_executable_memory() {
  usual=0
  if [ "$seccomp_filters" != 0 ] && [ -r /proc/1/status ]; then
    while read -r key value; do
      case $key in
        Seccomp:) [ "$value" = 0 ] || usual=1 ;;
        Seccomp_filters:) usual=$value && break ;;
      esac
    done </proc/1/status
  fi
  [ "$seccomp_filters" -gt "$usual" ] || [ -n "${SYSTEMD_EXEC_PID:-}$is_member" ] || return 0
  capture try_java || true
  case $captured in
    *executable*) fail "Java must make memory executable, which is forbidden here; set MemoryDenyWriteExecute=no" ;;
  esac
}

try_java() {
  unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
  exec "$java" -Xint -Xshare:off -Xmx1k -XX:+UseSerialGC -XX:-UsePerfData -XX:-UseContainerSupport \
    -XX:+SuppressFatalErrorMessage -XX:-CreateCoredumpOnCrash -version 2>&1 </dev/null
}

is_ascii() {
  case $1 in *[!\ -~]*) return 1 ;; esac
}

# Whether Java can turn the name $1 into a string and back. The first test fails if the locale is missing.
is_decodable() {
  ! is_ascii "$1" || return 0
  capture printf '\303\251'
  { expr "$captured" : '.$' && expr "x$1" : '.*$'; } >/dev/null 2>&1
}

# Whether the name $1 has a character above U+FFFF. Java's class loader turns these into a URL that it cannot read.
has_wide_character() {
  ! is_ascii "$1" || return 1
  capture printf '.*[\360-\364]'
  LC_ALL=C expr "x$1" : "$captured" >/dev/null 2>&1
}

# Java resolves relative paths against the name of the current directory. That gives the wrong file if the name is not
# UTF-8, and none if the user may not search a folder above. Sets "directory_flag" to avoid the name then.
#
# The JVM does not start if the directory has no name. It then runs in one where no file can be created, as in a deleted
# directory. The arguments are those of the command.
check_directory() {
  directory_flag=
  cd -P . 2>/dev/null || true
  # shellcheck disable=SC3013  # all shells have -ef
  ! { [ . -ef "${PWD:-}" ] && is_decodable "$PWD"; } || return 0
  [ -e /proc/self/cwd ] || return 0
  directory_flag=-Duser.dir=/proc/self/cwd
  capture readlink /proc/self/cwd ||
    fail "the name of the current directory is too long for Java; change to another directory"
  case $captured in *" (deleted)") ;; *) return 0 ;; esac
  for word; do
    case $word in
      ../* | -*=../*) fail "the current directory has been deleted, so Java cannot find $word; use an absolute path" ;;
    esac
  done
  cd /proc/self/fdinfo || exit
}

# The JVM's flags are split into words, and its paths at colons. If the name of the folder "dist" would not survive that,
# they use the path of an open file descriptor instead, which the JVM inherits.
check_installation() {
  for folder in "$dist" "$java"; do
    # BusyBox, whose grep has no -V, takes all but ASCII for undecodable.
    is_decodable "$folder" || ! grep -V >/dev/null 2>&1 ||
      fail "Java cannot run from a path that is not UTF-8, such as $folder; rename the folder"
  done
  case $java in *:*) fail "Java cannot run from a path with a colon, such as $java; rename the folder" ;; esac
  ! has_wide_character "$dist" ||
    fail "Java cannot read libraries below a name with an emoji or another character above U+FFFF, such as $dist; \
rename the folder"
  case $dist/ in
    *!/*) fail "Java cannot read libraries below a name that ends with \"!\", such as $dist; rename the folder" ;;
    *[[:space:]:*?\\[]*)
      find_free_descriptor || true
      eval "exec $descriptor<\"\$dist\""
      dist=/proc/self/fd/$descriptor
      ;;
  esac
  # Without /proc, the dynamic linker does not know where the program is, and so does not find Java's libraries.
  if [ ! -e /proc/self/exe ]; then
    capture readlink -f "$java"
    export LD_ORIGIN_PATH="${captured%/*}"
  fi
}

# Sets "signal_reset" to a command that undoes the ignoring of SIGTERM, and of SIGINT if $1 is not empty. etcd handles
# these even if its parent ignores them, as a script does for its background jobs. Neither a JVM nor a shell can do that.
check_signals() {
  signal_reset='' signals=
  [ $((ignored_signals & 0x4000)) = 0 ] || signals=TERM
  [ $((ignored_signals & 0x2)) = 0 ] || [ -z "$1" ] || signals=INT${signals:+,}$signals
  # env would take a program with "=" in its path for a variable.
  case $java in *=*) signals= ;; esac
  if [ -n "$signals" ] && /usr/bin/env --default-signal=$signals true 2>/dev/null; then
    signal_reset="/usr/bin/env --default-signal=$signals"
  fi
}
