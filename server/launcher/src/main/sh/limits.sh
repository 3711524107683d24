# shellcheck shell=sh
# The part of the launcher that finds out how many cores and how much memory this process may use. In a container, that
# is less than the host has. Each start of a member runs this, so it starts no other program.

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
    for file in "$at/memory.max" "$at/memory.limit_in_bytes"; do
      if [ -r "$file" ] && read -r bytes <"$file"; then
        limit_memory "$bytes"
      fi
    done
    case $group in
      */*) group=${group%/*} ;;
      *) break ;;
    esac
  done
}

# Sets "millicores" and "memory_mib". $1 is the folder that contains proc and sys, and is empty for the real ones.
# Without /proc, the result is a small server.
find_limits() {
  millicores=2000 memory_mib=4096
  [ -r "$1/proc/self/status" ] || return 0
  while read -r key value; do
    [ "$key" = Cpus_allowed_list: ] || continue
    millicores=0
    # A list such as 0-3,8.
    value=$value,
    while [ -n "$value" ]; do
      range=${value%%,*} value=${value#*,}
      millicores=$((millicores + 1000 * (${range#*-} - ${range%-*} + 1)))
    done
  done <"$1/proc/self/status"
  # A virtual machine also allows the processors that could be added to it later.
  if [ -r "$1/sys/devices/system/cpu/online" ] && read -r online <"$1/sys/devices/system/cpu/online"; then
    limit_cores $((${online##*[-,]} + 1)) 1
  fi
  if [ -r "$1/proc/meminfo" ] && read -r key value _ <"$1/proc/meminfo"; then
    memory_mib=$((value >> 10))
  fi
  [ -r "$1/proc/self/cgroup" ] || return 0
  while IFS=: read -r _ controllers path; do
    case ",$controllers," in
      ,,) apply_cgroup "$1/sys/fs/cgroup" "$path" ;;
      *,cpu,*) apply_cgroup "$1/sys/fs/cgroup/cpu" "$path" ;;
      *,memory,*) apply_cgroup "$1/sys/fs/cgroup/memory" "$path" ;;
    esac
  done <"$1/proc/self/cgroup"
}
