# shellcheck shell=sh disable=SC2154  # the launcher sets dist, home, java and tolerance
# The part of the launcher that makes AOT caches and class archives. The launcher reads it for "plinth train", and for
# two internal commands of the build.

server_training=dev.plinth.server.training.TrainingRun
load=dev.plinth.lab.training.TrainingLoad

server_path() {
  find_jars server
  echo "$class_path"
}

ctl_path() {
  find_jars ctl
  echo "$class_path"
}

load_path() {
  find_jars ctl
  add_jars "$dist/lib/lab"
  echo "$class_path"
}

# By default, an AOT cache also contains machine code for the processor on which it was made, and the JVM does not check
# that. It would crash when a container image or a virtual machine moves to a processor with fewer instructions.
any_processor="-XX:+UnlockDiagnosticVMOptions -XX:-AOTAdapterCaching"

# A server optimizes a method early only if the training has done so. By default, the JVM stops to collect profiles and
# raises its thresholds while methods wait for the optimizing compiler, which they do throughout such a short run.
thorough="-XX:Tier3DelayOn=100000 -XX:Tier3DelayOff=99999 -XX:Tier4LoadFeedback=0 -XX:Tier4InvocationThreshold=4000"
# Under a small CPU limit, the flags turn that compiler off. But the cache may later serve a member that has more.
thorough="$thorough -XX:TieredStopAtLevel=4"

# Removes the variables that are meant for the user's member. With ETCD_CONFIG_FILE or ETCD_WAL_DIR, a member of a
# training run would open that member's files. With NOTIFY_SOCKET, it would tell systemd that the service is ready.
forget_settings() {
  # shellcheck disable=SC2046  # split the names into words
  unset NOTIFY_SOCKET $(env | sed -n 's/^\(ETCD[A-Z0-9_]*\)=.*/\1/p')
}

# The command "plinth train": makes the AOT caches of the server and ctl, in which the JVM records the classes that they
# load and their hot methods.
train() {
  forget_settings
  folder=$(mktemp -d "$dist/training.XXXXXX")
  trap 'rm -rf "$folder"' EXIT
  trap 'exit 1' HUP INT TERM
  cache=$folder/server.aot
  libraries >"$folder/libraries"
  # shellcheck disable=SC2046  # split the flags into words
  (start_java "$(server_flags) $any_processor $thorough -XX:AOTCacheOutput=$cache" $(path_flags) \
    --class-path "$(server_path)" $server_training "$folder/data" "$(load_path)" $load) >"$folder/log" 2>&1 || {
    tail -n 20 "$folder/log" >&2
    fail "the training run of the server failed; the server works, but starts more slowly"
  }
  install_cache server
  (start_java "$(ctl_flags) $any_processor -XX:AOTCacheOutput=$cache" \
    --class-path "$(ctl_path)" dev.plinth.tools.ctl.TrainingRun "$folder/ctl" "$folder/data/client.crt" \
    "$folder/data/client.key" "$folder/data/peer.crt" "$folder/data/peer.key") >"$folder/log" 2>&1 || {
    tail -n 20 "$folder/log" >&2
    fail "the training run of ctl failed; ctl works, but starts more slowly"
  }
  install_cache ctl
}

install_cache() {
  rm -f "$dist/lib/$1.aot.libraries"
  mv "$cache" "$dist/lib/$1.aot"
  cp "$folder/libraries" "$dist/lib/$1.aot.libraries"
}

# The internal command "plinth --record-classes FOLDER": lists the classes that the server and ctl load in a training
# run. The lists are FOLDER/*.recorded. "server/dist/assemble --record" makes the class lists of the release from them.
record_classes() {
  forget_settings
  # shellcheck disable=SC2046,SC2086  # split the flags into words
  "$java" $tolerance -Xshare:off "-XX:DumpLoadedClassList=$1/server.recorded" $(server_flags) $(path_flags) \
    --class-path "$(server_path)" $server_training "$1/data" "$(load_path)" $load >"$1/log" 2>&1 ||
    fail "the training run of the server failed; see $1/log"
  # shellcheck disable=SC2046,SC2086  # split the flags into words
  "$java" $tolerance -Xshare:off "-XX:DumpLoadedClassList=$1/ctl.recorded" $(ctl_flags) --class-path "$(ctl_path)" \
    dev.plinth.tools.ctl.TrainingRun "$1/ctl" "$1/data/client.crt" "$1/data/client.key" \
    "$1/data/peer.crt" "$1/data/peer.key" >"$1/log" 2>&1 ||
    fail "the training run of ctl failed; see $1/log"
}

# The internal command "plinth --archive-classes FOLDER [server|ctl]": makes the class archives of the server and ctl,
# or only one of them, from the class lists FOLDER/*.classlist. server/dist/assemble uses it for releases. Maven uses it
# before the integration tests, which start many processes.
#
# Each garbage collection during the dump changes some bytes of the archive, and by default their number and time depend
# on the machine's memory. With these sizes, only the dump's own collection runs, at its end. The archive also works with
# other collectors and sizes.
#
# An archive contains the paths of its jars. The JVM still uses the archive if all jars of the class path have moved to
# another folder together, but not if modules have moved. Releases are unpacked anywhere, so their archive contains no
# modules. It is made with the path /proc/self/cwd, which is the same for every build. The archive of a checkout is used
# where it was made, so it contains the modules too.
archive_classes() {
  # The size of the heap changes the bytes of an archive, so it must not follow this machine's limits.
  # shellcheck disable=SC2034  # flags.sh uses them
  user_options=" " has_unseen_limit=
  lists=$(cd "$1" && pwd)
  dump="-Xshare:dump -Xms1g -Xmx1g -Xmn512m -XX:MetaspaceSize=512m -Xlog:cds=error -Xlog:aot=error"
  cd "$dist" || exit
  if [ -d "$home/../lib/modules" ]; then
    dist=/proc/self/cwd
    modules=
  else
    dist=$(pwd -P)
    modules=$(path_flags)
  fi
  if [ "${2:-server}" = server ]; then
    # shellcheck disable=SC2086  # split the flags into words
    "$java" $tolerance $dump "-XX:SharedClassListFile=$lists/server.classlist" \
      "-XX:SharedArchiveFile=$dist/lib/server.jsa" -XX:+UseSerialGC -XX:+UseCompactObjectHeaders \
      --sun-misc-unsafe-memory-access=allow $modules --class-path "$(server_path)"
  fi
  if [ "${2:-ctl}" = ctl ]; then
    # shellcheck disable=SC2046,SC2086  # split the flags into words
    "$java" $tolerance $dump "-XX:SharedClassListFile=$lists/ctl.classlist" "-XX:SharedArchiveFile=$dist/lib/ctl.jsa" \
      $(ctl_flags) --class-path "$(ctl_path)"
  fi
}
