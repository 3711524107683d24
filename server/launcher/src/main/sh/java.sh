# shellcheck shell=sh disable=SC2154,SC2034  # the launcher and start.sh set the inputs, and use the results
# The part of the launcher that finds Java and the jars, and replaces the shell with the JVM.

java_release=25

# Whether the folder $1 contains a suitable Java. If so, sets "java", "java_version" and "java_feature", the first
# number of the version. Reading its file "release" is faster than starting it.
take_java() {
  [ -n "$1" ] && [ -x "$1/bin/java" ] && [ -r "$1/release" ] || return 1
  while IFS='="' read -r key _ version _ || [ -n "$key" ]; do
    [ "$key" = JAVA_VERSION ] || continue
    feature=${version%%[!0-9]*}
    [ "${feature:-0}" -ge $java_release ] || return 1
    java=$1/bin/java java_version=$version java_feature=$feature
    return 0
  done <"$1/release"
  return 1
}

# The Java in a release needs glibc. On a system without it, the shell would only say that bin/java was not found.
has_glibc() {
  [ -e /lib64/ld-linux-x86-64.so.2 ] || [ -e /lib/ld-linux-aarch64.so.1 ]
}

# Sets "java" to the path of a suitable program, or to nothing. Unless the user names one, it prefers the release that
# Plinth is tested with, and then the first later one.
find_java() {
  java='' later=''
  included=$home/../runtime
  has_glibc || included=
  if take_java "$included" || take_java "${JAVA_HOME:-}"; then
    return 0
  fi
  ! capture command -v java || capture readlink -f "$captured" || true
  for candidate in "${captured%/*/*}" /usr/lib/jvm/* "${HOME:-/nonexistent}"/.sdkman/candidates/java/* \
    "${HOME:-/nonexistent}"/.jdks/* /opt/java/* /opt/jdk*; do
    take_java "$candidate" || continue
    [ "$java_feature" != $java_release ] || return 0
    later=${later:-$candidate}
  done
  ! take_java "$later" || return 0
  [ -n "$included" ] || [ ! -x "$home/../runtime/bin/java" ] ||
    fail "the Java of this release needs glibc, the GNU C library, which this system does not have. Use a system or \
container image with glibc, such as Debian, or set JAVA_HOME to a Java $java_release made for this system"
}

# Adds all jars of the given folders to "class_path", sorted by name. The JVM uses a class archive only if the jars are
# in the same order as when the archive was made, and with "folder/*" the order depends on the file system.
add_jars() {
  for jar_folder; do
    for jar in "$jar_folder"/*.jar; do
      class_path="$class_path${class_path:+:}$jar"
    done
  done
}

# Sets "class_path" for $1: server, ctl, disk, tools, proxy or lab. The server's class archive works with the last
# three too, because the server's jars come first and the JVM accepts more jars at the end. But the JVM compares the
# paths without the folder that all jars have in common. That must be lib/classpath here as well, so lib/tools is
# written as lib/classpath/../tools.
find_jars() {
  class_path=
  case $1 in
    server) add_jars "$dist/lib/classpath" ;;
    ctl) add_jars "$dist/lib/tools" "$dist/lib/classpath" "$dist/lib/modules" ;;
    # "plinth disk" compares Plinth's system calls with JNA, which must not be on the server's class path.
    disk) add_jars "$dist/lib/tools" "$dist/lib/classpath" "$dist/lib/modules" "$dist/lib/disk" ;;
    tools) add_jars "$dist/lib/classpath" "$dist/lib/classpath/../tools" ;;
    *) add_jars "$dist/lib/classpath" "$dist/lib/classpath/../tools" "$dist/lib/classpath/../$1" ;;
  esac
}

# Replaces this process with the JVM. Its arguments are the flags in the text $1, the user's options, and the rest.
start_java() {
  own_flags=$1
  shift
  pass_secrets
  set -f
  IFS=$newline
  # shellcheck disable=SC2086  # split the options into lines
  set -- $java_options "$@"
  unset IFS
  # shellcheck disable=SC2086  # split the flags into words
  set -- $signal_reset "$java" $tolerance $directory_flag ${started_as:+"$started_as"} $own_flags $secrets_flag "$@"
  if [ -n "$user_variables" ]; then
    command eval "$user_variables" 2>/dev/null || true
    LC_ALL=C.UTF-8
  fi
  hide_java_variables
  exec "$@"
}
