# shellcheck shell=sh disable=SC2154,SC2034  # the launcher sets the inputs, and uses secrets_flag
# The part of the launcher that reads the user's options for the JVM.
#
# The JVM would read three of the variables itself. But it announces them on standard error, which scripts read, and a
# probe's "ctl" inherits the variables of its member. So the launcher hides them, and passes on what suits the command.

newline='
'
# The options for the command line, one in each line.
java_options=
# All options that the JVM gets, between blanks, with the contents of the files that they name.
user_options=" "
# Options that must not be on the command line, which every user can read. They are quoted, between blanks.
secret_options=

# Sets "words" to the options in the text $1, one in each line. As for the JVM, quotes protect blanks.
split_options() {
  words='' rest=$1
  while [ -n "$rest" ]; do
    plain=${rest%%[\"\'[:space:]]*}
    words=$words$plain rest=${rest#"$plain"}
    case $rest in
      \"*\"*) rest=${rest#?} && words=$words${rest%%\"*} rest=${rest#*\"} ;;
      \'*\'*) rest=${rest#?} && words=$words${rest%%\'*} rest=${rest#*\'} ;;
      \"*) words=$words\" rest=${rest#?} ;;
      \'*) words=$words\' rest=${rest#?} ;;
      *) words=$words$newline rest=${rest#?} ;;
    esac
  done
}

# Whether this command leaves out the option $1 of a variable that all commands share.
is_left_out() {
  case $1 in
    # Java 25 does not start with it.
    -Djava.security.manager*) return 0 ;;
    # These take a port. The members of "plinth cluster" all have the same variables.
    -Dcom.sun.management.* | -agentlib:jdwp* | -Xrunjdwp*) [ -z "$is_member" ] || [ -n "${PLINTH_LAUNCHER:-}" ] ;;
    # This one serves to examine the start of a tool.
    -Xlog:class+load*) return 1 ;;
    # These take a port, a file or the member's memory a second time, or print between a tool's results.
    -javaagent:* | -agent* | -Xrun* | -Xdebug | -Xlog* | -verbose* | -Xshow* | -showversion | --show-* | -Xcheck:* | \
      -Xms* | -Xmn* | -XX:Initial* | -XX:MinHeapSize=* | -XX:*NewSize=* | -XX:*PreTouch* | -XX:*LargePages* | \
      -XX:*HugePages | -XX:*Print* | -XX:+Log* | -XX:LogFile=* | -XX:*GCLog* | -XX:*Flight* | -XX:*HeapDump* | \
      -XX:On* | -XX:NativeMemoryTracking=* | -XX:CompileCommand* | -XX:*Archive* | -XX:AOT* | -Djavax.net.debug*)
      [ -z "$is_member" ]
      ;;
    *) return 1 ;;
  esac
}

is_secret() {
  case $1 in
    -XX:*) return 1 ;;
    *[Pp]ass*=* | *PASS*=* | *[Pp]wd*=* | *[Ss]ecret*=* | *SECRET*=* | *[Tt]oken*=* | *TOKEN*=* | *[Kk]ey=* | *KEY*=* | \
      *[Cc]redential*=* | *[Hh]eaders=* | *://*@*)
      return 0
      ;;
  esac
  return 1
}

# Adds the option $1 to "secret_options". Within quotes, a backslash would be an escape in a file of arguments.
keep_secret() {
  secret_options="$secret_options \"" rest=$1
  while [ -n "$rest" ]; do
    plain=${rest%%[\"\\]*}
    secret_options=$secret_options$plain rest=${rest#"$plain"}
    case $rest in
      \"*) secret_options=$secret_options\"\'\"\'\" ;;
      \\*) secret_options=$secret_options\"\\\" ;;
    esac
    rest=${rest#?}
  done
  secret_options=$secret_options\"
}

# Takes the option $1, which names the file of options $2. The file itself is passed on, unless it has options that are
# left out. Then the others take its place. $3 is as for take_options.
take_file() {
  words=
  # Reading a pipe would leave nothing for the JVM.
  if [ -f "$2" ] && [ -r "$2" ] && capture sed -e 's/^#.*//' -e 's/[[:space:]]#.*//' <"$2"; then
    split_options "$captured"
  fi
  others='' is_whole=yes earlier_secrets=$secret_options
  for word in $words; do
    if [ "$3" != own ] && is_left_out "$word"; then
      is_whole=
    else
      user_options="$user_options$word "
      if is_secret "$word"; then keep_secret "$word"; else others=$others$word$newline; fi
    fi
  done
  [ -z "$is_whole" ] || others=$1$newline secret_options=$earlier_secrets
  java_options=$java_options$others
}

# Takes the options in the text $1. $2 is the kind of its variable: "jvm", "shared", or "own" if it is only for this
# command.
take_options() {
  [ -n "$1" ] || return 0
  split_options "$1"
  set -f
  IFS=$newline
  for option in $words; do
    case $option in
      @*) take_file "$option" "${option#@}" "$2" ;;
      -XX:VMOptionsFile=*) take_file "$option" "${option#*=}" "$2" ;;
      *)
        [ "$2" = own ] || ! is_left_out "$option" || continue
        user_options="$user_options$option "
        if [ "$2" = jvm ] && is_secret "$option"; then
          keep_secret "$option"
        else
          java_options=$java_options$option$newline
        fi
        ;;
    esac
  done
  unset IFS
  set +f
}

# A launcher that another command has started finds the JVM's variables where the first one has put them.
tool_options=${PLINTH_USER_JAVA_TOOL_OPTIONS-${JAVA_TOOL_OPTIONS:-}}
jdk_options=${PLINTH_USER_JDK_JAVA_OPTIONS-${JDK_JAVA_OPTIONS:-}}
last_options=${PLINTH_USER__JAVA_OPTIONS-${_JAVA_OPTIONS:-}}

# Later options override earlier ones.
take_options "$tool_options" jvm
take_options "$jdk_options" jvm
take_options "${PLINTH_JAVA_OPTS:-}" shared
if [ -n "$is_member" ]; then
  take_options "${PLINTH_SERVER_OPTS:-}" own
else
  take_options "${PLINTH_TOOL_OPTS:-}" own
fi
take_options "$last_options" jvm

# Sets "descriptor" to a file descriptor that is not open. The user may have passed a file as /dev/fd/8.
find_free_descriptor() {
  for descriptor in 8 9 7 6 5 4 3; do
    [ -e /proc/self/fd/$descriptor ] || return 0
  done
  return 1
}

# Whether Java may execute itself again to set LD_LIBRARY_PATH, which puts the contents of files of arguments on its
# command line. It does so with the C library musl, and if that variable leads to another JVM.
may_java_restart() {
  case ${LD_LIBRARY_PATH:-} in *lib/server* | *lib/client*) return 0 ;; esac
  [ -e "$system_root/lib/ld-musl-x86_64.so.1" ] || [ -e "$system_root/lib/ld-musl-aarch64.so.1" ]
}

# Puts the secret options into a pipe, and sets "secrets_flag" to the argument that makes Java read it. If that is not
# possible, they go into JAVA_TOOL_OPTIONS, which Java prints on standard error.
pass_secrets() {
  secrets_flag=
  [ -n "$secret_options" ] && [ -n "$allows_pipes" ] && [ -e /proc/self/fd/0 ] && ! may_java_restart &&
    find_free_descriptor || return 0
  eval "command exec $descriptor<<END$newline\$secret_options${newline}END" || return 0
  secrets_flag=@/proc/self/fd/$descriptor secret_options=
}

# Programs that a command starts get the variables back (class UserVariables).
hide_java_variables() {
  [ -z "$tool_options$jdk_options$last_options" ] ||
    export PLINTH_USER_JAVA_TOOL_OPTIONS="$tool_options" PLINTH_USER_JDK_JAVA_OPTIONS="$jdk_options" \
      PLINTH_USER__JAVA_OPTIONS="$last_options"
  unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
  [ -z "$secret_options" ] || export JAVA_TOOL_OPTIONS="${secret_options# }"
}

# Whether one of the user's options begins with one of the arguments.
user_sets() {
  for beginning in "$@"; do
    case $user_options in *" $beginning"*) return 0 ;; esac
  done
  return 1
}

user_sets_collector() {
  user_sets -XX:+UseSerialGC -XX:+UseParallelGC -XX:+UseG1GC -XX:+UseZGC -XX:+UseShenandoahGC -XX:+UseEpsilonGC \
    -XX:-UseSerialGC
}

# Sets "value" to the rest of the user's last option that begins with $1 or $2. Fails if there is none.
user_value() {
  value=
  for option in $user_options; do
    case $option in
      "$1"*) value=${option#"$1"} ;;
      "${2:-$1}"*) value=${option#"$2"} ;;
    esac
  done
  [ -n "$value" ]
}

# The same for a size such as 2g, which it converts to MiB. The JVM reports sizes that are not valid.
user_mib() {
  user_value "$@" || return 1
  case ${value%[kKmMgGtT]} in '' | 0* | *[!0-9]*) return 1 ;; esac
  case $value in
    *[kK]) value=$((${value%?} >> 10)) ;;
    *[mM]) value=${value%?} ;;
    *[gG]) value=$((${value%?} << 10)) ;;
    *[tT]) value=$((${value%?} << 20)) ;;
    *) value=$((value >> 20)) ;;
  esac
}
