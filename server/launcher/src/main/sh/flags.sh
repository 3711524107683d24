# shellcheck shell=sh disable=SC2154  # the launcher sets dist, java_version, scripts and system_root
# The part of the launcher that chooses the JVM's flags.

# shellcheck source=server/launcher/src/main/sh/options.sh
. "$scripts/options.sh"
# shellcheck source=server/launcher/src/main/sh/limits.sh
. "$scripts/limits.sh"
find_cgroup_limits "$system_root"
quota_millicores=$millicores

# Prints its arguments, except for the flags that the user sets too. The JVM does not start with two collectors.
defaults() {
  for flag in "$@"; do
    case $flag in
      -XX:+Unlock*) ;; # must come before our flags that need it
      -XX:+Use*GC) ! user_sets_collector || continue ;;
      -XX:[+-]*) ! user_sets "-XX:+${flag#-XX:?}" "-XX:-${flag#-XX:?}" || continue ;;
      -XX:*=* | -D*=*) ! user_sets "${flag%%=*}=" || continue ;;
    esac
    printf '%s ' "$flag"
  done
}

# Lists Java's version, and sizes and times of all jars. Each AOT cache is stored with this list, and is not used after
# a change. The JVM does not check the jars on the class path, and would run the old classes from the cache.
libraries() {
  echo "Java $java_version"
  (cd "$dist/lib" && stat -L -c '%n %s %Y' classpath/* modules/* tools/*)
}

# Whether the file $1 has that list.
are_libraries_as_in() {
  capture cat "$1" 2>/dev/null || return 1
  recorded=$captured
  capture libraries 2>/dev/null && [ "$captured" = "$recorded" ]
}

# Prints the flags with which the server or ctl ($1) starts faster. They name a file of classes that are already parsed
# and verified. This is the AOT cache, if "plinth train" has made one, or else the class archive, which is part of each
# release. An AOT cache also records the hot methods.
#
# ArchiveRelocationMode=0 maps the file at the address for which it was made. At a random address, the JVM would have to
# change every page of it, which takes 20 MB of memory in each process.
#
# The JVM does not start if it gets an AOT cache together with an option for class archives.
archive_flags() {
  if user_sets -XX:SharedArchiveFile -XX:AOTCache -XX:AOTMode -XX:AOTConfiguration -Xshare:off; then
    return
  elif [ -f "$dist/lib/$1.aot" ] && ! user_sets -Xshare -XX:ArchiveClassesAtExit -XX:DumpLoadedClassList &&
    are_libraries_as_in "$dist/lib/$1.aot.libraries"; then
    archive="-XX:AOTCache=$dist/lib/$1.aot"
  elif [ -f "$dist/lib/$1.jsa" ]; then
    archive="-XX:SharedArchiveFile=$dist/lib/$1.jsa"
  else
    return
  fi
  echo "$archive -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0"
}

# The flags of every command. By default, the JVM prints its warnings and errors between a command's results. A class
# archive that does not fit is no reason for a warning. The JVM ignores TMPDIR, and reserves 1.25 GiB of address space for
# classes and compiled code, which need far less.
common_flags() {
  echo "-Xlog:disable -Xlog:all=warning,aot*=off,cds*=off:stderr"
  defaults -XX:+DisplayVMOutputToStderr
  case ${TMPDIR:-} in
    *[![:alnum:]/._-]*) ;;
    /*) [ ! -d "$TMPDIR" ] || defaults "-Djava.io.tmpdir=$TMPDIR" ;;
  esac
  [ "$address_mib" = "$unlimited" ] || defaults -XX:CompressedClassSpaceSize=64m -XX:ReservedCodeCacheSize=64m
}

# Netty puts the machine's hardware address into the names of its channels. Plinth does not use these names, so it sets
# a made-up address. Netty would need time to find the real one, and print a warning if there is only a loopback device.
# Netty's own events for the flight recorder would make each start load the recorder's classes. Its search
# for leaks wraps some buffers and records their stack traces, which is for tests.
netty_flags="-Dio.netty.machineId=02:00:00:00:00:01 -Dio.netty.jfr.enabled=false"
netty_flags="$netty_flags -Dio.netty.leakDetection.level=disabled"
# shellcheck disable=SC2086  # split the flags into words
! user_sets -Dio.netty. || { capture defaults $netty_flags && netty_flags=$captured; }

# Only walio and Netty may call native code. The JVM can grant this to single modules, so these two are on the module
# path. The server, protobuf and gRPC do not need it. They are on the class path, because not all of their jars are
# modules. lib/native contains Netty's native libraries, epoll and BoringSSL.
path_flags() {
  [ ! -d "$dist/lib/native" ] || echo "-Djava.library.path=$dist/lib/native"
  echo "$netty_flags --module-path $dist/lib/modules --add-modules ALL-MODULE-PATH" \
    "--enable-native-access=dev.plinth.walio,io.netty.common,io.netty.transport.classes.epoll" \
    "--enable-native-access=io.netty.tcnative.classes.openssl"
}

# Most ctl commands run for a fraction of a second. So ctl uses only the fast compiler (C1) and the simplest collector,
# and a class path, which opens faster than a module path. "lock" and "watch" need native access, because they start
# programs through the C library. Compiling a method pays off only after about a thousand calls (NotifyFreqLog).
# With the AOT cache's profiles, the JVM would compile methods that only a series of commands needs (AOTReplayTraining).
ctl_flags() {
  defaults -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -XX:+UseCompactObjectHeaders \
    -XX:+UnlockDiagnosticVMOptions -XX:-AOTReplayTraining \
    -XX:Tier0InvokeNotifyFreqLog=10 -XX:Tier0BackedgeNotifyFreqLog=13
  echo "--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow" \
    "-Dio.netty.transport.noNative=true -Djava.library.path=$dist/lib/native $netty_flags"
  tool_heap_flags
}

# Sets "millicores" and "memory_mib" to what the JVM may use, and "jvm_millicores" to the CPU time that it assumes.
# Users often give the JVM in a small pod more processors with ActiveProcessorCount, but that does not raise the quota.
find_resources() {
  find_host_limits "$system_root"
  jvm_millicores=$millicores
  if user_value -XX:ActiveProcessorCount=; then
    case $value in 0* | *[!0-9]*) ;; *) millicores=$((1000 * value)) jvm_millicores=$((1000 * value)) ;; esac
    limit_cores "$quota_millicores" 1000
  fi
  ! user_mib -XX:MaxRAM= || memory_mib=$value
}

# Whether the JVM would assume more memory than "memory_mib". From JDK 27 on, it ignores MaxRAM.
is_memory_unseen() {
  [ -n "$has_unseen_limit" ] || user_sets -XX:MaxRAM=
}

# Prints the flag for the heap's limit, and sets "heap_mib". The heap gets a quarter of the memory, because the page
# cache and the key index need the rest. Below 512 MiB, it gets three eighths, up to 128 MiB.
#
# UseCompressedOops limits that quarter to about 30 GiB. The JVM cannot use the class archives with a larger heap.
heap_limit_flags() {
  heap_mib=$((memory_mib / 4))
  if user_mib -Xmx -XX:MaxHeapSize=; then
    heap_mib=$value
  elif user_sets -Xmx -XX:MaxHeapSize; then
    return
  elif user_sets -Xms -XX:InitialHeapSize -XX:MinHeapSize -XX:MaxRAMPercentage -XX:MinRAMPercentage \
    -XX:InitialRAMPercentage; then
    if is_memory_unseen; then
      if user_value -XX:MaxRAMPercentage=; then
        case ${value%.*} in '' | 0* | *[!0-9]*) ;; *) heap_mib=$((memory_mib * ${value%.*} / 100)) ;; esac
      fi
      ! user_mib -Xms -XX:InitialHeapSize= || [ "$value" -lt "$heap_mib" ] || heap_mib=$((value + 1))
      echo "-Xmx${heap_mib}m"
    else
      defaults -XX:MaxRAMPercentage=25
    fi
  elif [ "$memory_mib" -lt 512 ]; then
    heap_mib=$((memory_mib < 342 ? memory_mib * 3 / 8 : 128))
    echo "-Xmx${heap_mib}m"
  elif is_memory_unseen; then
    heap_mib=$((heap_mib < 30720 ? heap_mib : 30720))
    echo "-Xmx${heap_mib}m"
  else
    defaults -XX:MaxRAMPercentage=25 -XX:+UseCompressedOops
  fi
}

# A tool keeps the JVM's default for the heap, unless that would exceed a limit.
tool_heap_flags() {
  is_memory_unseen || return 0
  find_resources
  heap_limit_flags
  user_sets -Xms -XX:InitialHeapSize || echo -Xms8m
}

# Prints the flags that decide the number of threads. A member needs "member_tasks" threads on one core, and about four
# more for each further one. If it may not have that many, it uses fewer cores.
#
# From four cores on, the JVM has several optimizing compilers, and would start them on demand. Those that start later
# would miss their low priority (ThreadScheduling). So all of them start at once, and there are at most three.
thread_flags() {
  cores=$((1 + (tasks > member_tasks ? (tasks - member_tasks) / 4 : 0)))
  if [ $((1000 * cores)) -lt "$millicores" ] && ! user_sets -XX:ActiveProcessorCount; then
    millicores=$((1000 * cores)) jvm_millicores=$((1000 * cores))
    echo "-XX:ActiveProcessorCount=$cores"
  fi
  [ "$jvm_millicores" -le 3000 ] || defaults -XX:-UseDynamicNumberOfCompilerThreads
  [ "$jvm_millicores" -le 8000 ] || defaults -XX:CICompilerCount=4
}

# Prints the flags for the collector and the generations of a heap of "heap_mib".
#   collector         Serial. The data is in native memory and mapped files, and the objects on the heap live only for a
#                     short time. A single thread without concurrent barriers then needs the least CPU time per request.
#                     But its full collections take half a second for each GiB in use, and the log may use an eighth of
#                     the heap. So a heap above 8 GiB gets G1, if there are more than four cores to run it.
#   -Xms              Start with a small heap, which grows under load. The JVM's default is 1/64 of the memory. With one
#                     client, a member then took 361 MB of resident memory instead of 164 MB.
#   ShrinkHeapInSteps The one collection after a load must return the whole surplus.
#   young generation  12 MiB for new objects, and two survivor spaces of the same size. The objects of a write are
#                     needed until it is flushed and removed from the log in memory. With this much room, they are
#                     collected before they would move to the old generation. With the JVM's default sizes, 1,000,000
#                     puts left 529 MB there, nearly all of it garbage. The space for new objects always becomes
#                     resident, but the survivor spaces only as far as the load fills them. A small heap gives them a
#                     quarter.
#   TenuringThreshold What survives three collections lives long, such as a new keyspace. By default, it would be
#                     copied 15 times, and a hundred keyspaces make each of these pauses last 30 ms or more.
collector_flags() {
  young_mib=$((heap_mib < 128 ? heap_mib / 4 : 36))
  initial=-Xms$((young_mib + (heap_mib < 32 ? young_mib : 8)))m
  if user_mib -Xms -XX:InitialHeapSize=; then
    [ "$value" -gt "$young_mib" ] || young_mib=$(((value + 1) / 2))
  fi
  young=-Xmn${young_mib}m
  ! user_sets -Xms -XX:InitialHeapSize -XX:MinHeapSize -XX:InitialRAMPercentage || initial=
  ! user_sets -Xmn -XX:NewSize -XX:MaxNewSize -XX:NewRatio || initial='' young=''
  is_large=$((millicores > 4000 && heap_mib > 8192))
  if user_sets -XX:+UseSerialGC || { ! user_sets_collector && [ $is_large = 0 ]; }; then
    defaults -XX:+UseSerialGC $initial $young -XX:SurvivorRatio=1 -XX:TargetSurvivorRatio=90 \
      -XX:MaxTenuringThreshold=3 -XX:-ShrinkHeapInSteps
  else
    defaults -XX:+UseG1GC $initial
  fi
  user_sets -XX:MinHeapFreeRatio -XX:MaxHeapFreeRatio -Xminf -Xmaxf ||
    echo "-XX:MinHeapFreeRatio=20 -XX:MaxHeapFreeRatio=40"
}

# Allows the warm-up (class WarmUp), and tells it how much CPU time there is. It needs the optimizing compiler to be of
# use. Its scratch members need memory, 40 threads and 120 files, which the real member must not lack then. Clients may
# take all but 150 files, so the limit must give the warm-up time to notice them (class Headroom).
warm_up_flags() {
  ! user_sets -Xint || return 0
  ! user_value -XX:TieredStopAtLevel= || [ "$value" = 4 ] || return 0
  [ "$memory_mib" -ge 500 ] && [ "$heap_mib" -ge 120 ] && [ "$files" -ge 4096 ] || return 0
  [ "$tasks" -ge $((member_tasks + 4 * jvm_millicores / 1000 + 40)) ] || return 0
  defaults "-Dplinth.warmUp.millicores=$millicores"
}

# Prints the flags for the quick compiler (C1) and the optimizing one (C2).
#   TieredStopAtLevel Under a CPU limit, the compilers use up the time of a period, and calls wait for the next one. A
#                     priority does not prevent that. Below half a core, each such wait is longer than 50 ms, and the
#                     optimizing compiler would cause them for hours. So only the quick one runs, and it begins early.
#                     The same goes for little memory, because the optimizing compiler and its code take up to 45 MiB.
#   AOTReplayTraining The quick compiler needs no profiles. With them, it would compile more of the start's own code.
#   FreqInlineSize    The optimizing compiler copies only short methods into their callers. By default, it compiles
#                     most of a put's path again for each method on it, which takes twice as long and 20 MB more.
#                     With 100 bytes instead of 50, a call needs about 5 % less CPU time. Small members cannot afford
#                     the longer compilations.
#   C1MaxInlineSize   On one core or less, the same for the quick compiler, whose work is the largest part of a start.
#                     Otherwise it copies more, because most methods run its code for minutes.
#   ProfileInterpreter
#                     The interpreter is faster if it collects no profiles. The AOT cache or compiled code provides them.
#                     Without the quick compiler, nothing would, and the optimizing one would never begin.
#   NotifyFreqLog     How many calls or turns of a loop (as a power of two) pass until the JVM checks whether a method
#                     needs better code. With the AOT cache, the first check always says yes. By default, the loops of
#                     the start would keep both compilers busy. The optimizing one begins after 2,048 calls, at a low
#                     priority. On one core or less, it takes its time from the requests anyway, so it waits much longer.
#   ProfileDelayFactor
#                     A method for which the AOT cache has no usable profile gets one after 10,000 calls, not 50,000.
compiler_flags() {
  later=$((millicores <= 1000))
  echo -XX:+UnlockDiagnosticVMOptions
  if { [ "$millicores" -lt 500 ] || [ "$memory_mib" -lt $little_memory_mib ]; } &&
    ! user_sets -XX:TieredStopAtLevel -XX:-TieredCompilation -XX:CompilationMode; then
    defaults -XX:TieredStopAtLevel=1 -XX:-AOTReplayTraining -XX:Tier0InvokeNotifyFreqLog=7
  else
    defaults -XX:Tier0InvokeNotifyFreqLog=$((8 + later))
  fi
  defaults -XX:Tier0BackedgeNotifyFreqLog=16 \
    -XX:Tier2InvokeNotifyFreqLog=$((later ? 16 : 11)) -XX:Tier2BackedgeNotifyFreqLog=$((later ? 18 : 17)) \
    -XX:Tier2ProfileDelayFactor=$((later ? 250 : 50)) \
    -XX:FreqInlineSize=$((later || memory_mib < 2000 ? 50 : 100)) \
    -XX:C1MaxInlineSize=$((later ? 10 : 35)) -XX:C1InlineStackLimit=$((later ? 5 : 20))
  user_sets -XX:-TieredCompilation -XX:CompilationMode || defaults -XX:-ProfileInterpreter
}

# The server's JVM flags:
#   cpu.millicores    A member with less than one core adapts to its limit (class CpuLimit).
#   TrimNativeHeap    The JIT compiler's threads need native memory for short moments. This flag returns it to the
#                     system afterwards. MALLOC_ARENA_MAX, which the launcher sets, limits it.
#   CompactHeaders    Object headers of 8 instead of 12 bytes.
#   -Xlog:async       A thread of its own writes the JVM's log. Otherwise a full pipe would block the thread that logs,
#                     and during a collection all of them.
#   unsafe access     Netty and protobuf still use sun.misc.Unsafe. Without the flag, each start prints warnings.
server_flags() {
  find_resources
  thread_flags
  [ -z "$has_unseen_limit" ] || defaults "-Dplinth.memory.mib=$memory_mib"
  [ "$millicores" -ge 1000 ] || defaults "-Dplinth.cpu.millicores=$millicores"
  heap_limit_flags
  collector_flags
  warm_up_flags
  compiler_flags
  defaults -XX:+UseCompactObjectHeaders -XX:+ExitOnOutOfMemoryError \
    -XX:TrimNativeHeapInterval=5000 -XX:-UsePerfData --sun-misc-unsafe-memory-access=allow
  user_sets -Xlog:async || echo -Xlog:async
}

# With the server's small young generation, the load's own pauses would show in the latencies.
bench_flags() {
  server_flags
  [ "$heap_mib" -lt 512 ] || user_sets -Xms -Xmn || echo "-Xms256m -Xmn192m -XX:SurvivorRatio=6"
}

small_flags() {
  defaults -XX:+UseSerialGC -XX:-UsePerfData -XX:+UseCompactObjectHeaders --sun-misc-unsafe-memory-access=allow
  tool_heap_flags
}

disk_flags() {
  defaults -XX:+UseSerialGC -XX:-UsePerfData
  echo --enable-native-access=ALL-UNNAMED
  tool_heap_flags
}
