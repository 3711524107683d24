# shellcheck shell=sh disable=SC2034,SC2154  # flags.sh and checks.sh use the results, and the launcher sets captured
# The part of the launcher that finds out how many cores and threads and how much memory this process may use. In a
# container, that is less than the host has. Each start runs this, so it normally starts no other program.

# The functions below only lower these. "tasks" counts the threads that this process may have.
unlimited=1000000000
millicores=$unlimited memory_mib=$unlimited address_mib=$unlimited data_mib=$unlimited files=$unlimited tasks=$unlimited
# Set if "memory_mib" comes from a limit that the JVM does not know.
has_unseen_limit=

# The threads that a member on one core needs, and those of a tool.
member_tasks=48
tool_tasks=20
# What the JVM needs besides its heap: address space (class AddressSpace has the same figure), and private memory.
jvm_address_mib=768
jvm_data_mib=128
# A member with less memory saves it at the cost of speed. Class MemoryPlan counts on that.
little_memory_mib=384

# Lowers the variable "millicores" to the quota $1 in each period $2. Both "max" and -1 mean that there is none.
limit_cores() {
  case "$1$2" in '' | *[!0-9]*) return ;; esac
  [ $((1000 * $1 / $2)) -ge "$millicores" ] || millicores=$((1000 * $1 / $2))
}

# Lowers the variable "memory_mib" to $1 bytes.
limit_memory() {
  case "$1" in '' | *[!0-9]*) return ;; esac
  [ $(($1 >> 20)) -ge "$memory_mib" ] || memory_mib=$(($1 >> 20))
}

# Lowers the variable "tasks" to what the limit $1 leaves, if $2 tasks exist. One of them is this process.
limit_tasks() {
  [ $(($1 - $2 + 1)) -ge "$tasks" ] || tasks=$(($1 - $2 + 1))
}

# Applies the limits of the cgroup $2 and its parents, in the hierarchy at $1. A container often sees its own cgroup at
# the top, and the folders below do not exist then.
apply_cgroup() {
  group=${2%/}
  while :; do
    at=$1$group
    if [ -r "$at/cpu.max" ] && read -r quota period <"$at/cpu.max"; then
      limit_cores "$quota" "$period"
    elif [ -r "$at/cpu.cfs_quota_us" ] && read -r quota <"$at/cpu.cfs_quota_us" &&
      read -r period <"$at/cpu.cfs_period_us"; then
      limit_cores "$quota" "$period"
    fi
    if [ -r "$at/memory.max" ] && read -r bytes <"$at/memory.max"; then
      earlier_mib=$memory_mib
      limit_memory "$bytes"
      # Under v2, the JDK tells a program only the limit of its own group, and not that of a slice or a pod above it.
      [ "$group" = "${2%/}" ] || [ "$memory_mib" = "$earlier_mib" ] || has_unseen_limit=yes
    elif [ -r "$at/memory.limit_in_bytes" ] && read -r bytes <"$at/memory.limit_in_bytes"; then
      limit_memory "$bytes"
    fi
    if [ -r "$at/pids.max" ] && read -r quota <"$at/pids.max" && [ "$quota" != max ] &&
      read -r used <"$at/pids.current"; then
      limit_tasks "$quota" "$used"
    fi
    case $group in
      */*) group=${group%/*} ;;
      *) break ;;
    esac
  done
}

# $1 is the folder that contains proc and sys, and is empty for the real ones.
find_cgroup_limits() {
  [ -r "$1/proc/self/cgroup" ] || return 0
  while IFS=: read -r _ controllers path; do
    case ",$controllers," in
      ,,) apply_cgroup "$1/sys/fs/cgroup" "$path" ;;
      *,cpu,*) apply_cgroup "$1/sys/fs/cgroup/cpu" "$path" ;;
      *,memory,*) apply_cgroup "$1/sys/fs/cgroup/memory" "$path" ;;
      *,pids,*) apply_cgroup "$1/sys/fs/cgroup/pids" "$path" ;;
    esac
  done <"$1/proc/self/cgroup"
  # With ProcSubset=pid, the JVM does not find its cgroup.
  [ "$memory_mib" = $unlimited ] || [ -e "$1/proc/meminfo" ] || has_unseen_limit=yes
}

# The limits of setrlimit(2). Shells have different letters for the number of processes.
find_process_limits() {
  capture eval 'ulimit -v; ulimit -d; ulimit -H -n; ulimit -u 2>/dev/null || ulimit -p'
  # shellcheck disable=SC2086  # split the numbers into words
  set -- $captured
  if [ "$1" != unlimited ]; then
    address_mib=$(($1 >> 10)) has_unseen_limit=yes
    limit_memory $(((address_mib - jvm_address_mib > 128 ? address_mib - jvm_address_mib : 128) << 20))
  fi
  if [ "$2" != unlimited ]; then
    data_mib=$(($2 >> 10)) has_unseen_limit=yes
    limit_memory $(((data_mib - jvm_data_mib > 64 ? data_mib - jvm_data_mib : 64) << 20))
  fi
  [ "$3" = unlimited ] || files=$3
  # This limit counts all threads of the user, and does not apply to root. Counting is only worthwhile if it is low.
  if [ "$4" != unlimited ] && [ "$4" -lt 1024 ] && capture id -u && [ "$captured" != 0 ]; then
    used=0
    for task in /proc/[0-9]*/task/*; do
      # shellcheck disable=SC3067  # all shells have -O
      [ ! -O "$task" ] || used=$((used + 1))
    done
    limit_tasks "$4" "$used"
  fi
}

# The cores and the memory of the machine. $1 is as above. Without /proc, the result is a small server.
find_host_limits() {
  allowed=2
  if [ -r "$1/proc/self/status" ]; then
    while read -r key value; do
      [ "$key" = Cpus_allowed_list: ] || continue
      allowed=0
      # A list such as 0-3,8.
      value=$value,
      while [ -n "$value" ]; do
        range=${value%%,*} value=${value#*,}
        allowed=$((allowed + ${range#*-} - ${range%-*} + 1))
      done
      break
    done <"$1/proc/self/status"
  fi
  limit_cores "$allowed" 1
  # A virtual machine also allows the processors that could be added to it later.
  if [ -r "$1/sys/devices/system/cpu/online" ] && read -r online <"$1/sys/devices/system/cpu/online"; then
    limit_cores $((${online##*[-,]} + 1)) 1
  fi
  if [ -r "$1/proc/meminfo" ] && read -r key value _ <"$1/proc/meminfo"; then
    limit_memory $((value << 10))
  elif capture getconf _PHYS_PAGES 2>/dev/null && value=$captured && capture getconf PAGESIZE; then
    limit_memory $((value * captured))
  else
    limit_memory $((4096 << 20))
  fi
}
