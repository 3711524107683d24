#!/bin/sh
# @PROGRAM@ of Plinth @TAG@ as a single file. A release's archive follows this script. The first start unpacks it
# into a cache folder, and each start then replaces itself with the launcher in that folder.
set -eu

program=@PROGRAM@
checksum=@CHECKSUM@
archive_line=@LINE@
shared_cache=/var/cache/plinth

# A link with another program's name starts that program. "plinth" offers all commands, such as "plinth train".
case ${0##*/} in plinth | etcd | etcdctl | etcdutl) program=${0##*/} ;; esac

# The container image has this release already, and may be read-only.
if { read -r installed _ </opt/plinth/checksum; } 2>/dev/null && [ "$installed" = $checksum ]; then
  exec "/opt/plinth/bin/$program" "$@"
fi

# A seccomp filter may kill whoever makes a pipe, so a subshell tries it first. If the call only fails, bash goes on
# with an empty result.
# shellcheck disable=SC3045,SC2116  # all shells have -c; echo tries the pipe
if ! { (ulimit -c 0 && [ "$(echo a)" = a ]) && true; } 2>/dev/null; then
  echo "$program: this single file needs pipes, which a filter of system calls forbids here; add pipe and pipe2 to" \
    "SystemCallFilter, or install Plinth's archive or package" >&2
  exit 1
fi
release=@TAG@-$(printf %.16s $checksum)
user=$(id -u)

# Runs a command with one cache folder after the other, until it succeeds.
with_caches() {
  if [ -n "${PLINTH_CACHE_DIR:-}" ]; then
    "$1" "$PLINTH_CACHE_DIR/plinth-$user"
    return
  fi
  "$1" $shared_cache || "$1" "${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/plinth-$user" ||
    "$1" "/var/tmp/plinth-$user" || "$1" "${TMPDIR:-/tmp}/plinth-$user"
}

# Sets "cache" to the folder $1, without symbolic links above it. Fails if another user than root could replace that
# folder, and so make us run their program. Whoever sets PLINTH_CACHE_DIR vouches for it: the volumes of a pod are
# writable by everybody.
choose() {
  cache=$(CDPATH='' cd -P -- "${1%/*}/" 2>/dev/null && pwd -P) || return
  folder=$cache
  cache=${cache%/}/${1##*/}
  [ -z "${PLINTH_CACHE_DIR:-}" ] || return 0
  set -- /
  while [ -n "$folder" ]; do
    set -- "$@" "$folder"
    folder=${folder%/*}
  done
  unsafe=$(find "$@" -prune ! \( \( -user 0 -o -user "$user" \) \( -perm -1000 -o ! -perm /022 \) \) -print) &&
    [ -z "$unsafe" ]
}

is_private() {
  [ -n "$(find "$cache" -prune -type d \( -user 0 -o -user "$user" \) ! -perm /022 -print 2>/dev/null)" ]
}

# Cleaners of temporary folders delete single files that have not been read for days.
is_complete() {
  [ -s "$cache/$release/files" ] || return
  while IFS= read -r file; do
    [ -e "$cache/$release/${file#*/}" ] || return
  done <"$cache/$release/files"
}

# Starts the program if the cache folder $1 has this release. The program inherits a shared lock on the release, which
# tells remove_old and systemd-tmpfiles that it is in use.
start_from() {
  # The user may have passed a file as /dev/fd/7.
  for held in 7 6 5 4 3 9; do
    [ -e /proc/self/fd/$held ] || break
  done
  [ -r "$1/$release/files" ] && choose "$1" && is_private && eval "command exec $held<\"\$cache/\$release\"" || return
  flock -s -w 2 $held 2>/dev/null || true
  is_complete && [ -x "$cache/$release/bin/$program" ] && return
  eval "exec $held<&-"
  return 1
}

# Keeps the releases that are in use and the two latest others. So going back is quick, and an old etcdctl next to a new
# etcd does not unpack again and again.
remove_old() {
  # shellcheck disable=SC2012  # we chose these names
  (cd "$cache" && ls -dt -- *-plinth.*) | tail -n +4 | while IFS= read -r old; do
    flock -w 0 "$cache/$old" mv "$cache/$old" "$work/" 2>/dev/null || true
  done
}

skip() {
  echo "  $1: $2"
  exit 1
}

# Unpacks the release into the cache folder $1, or prints why not. The release appears there by a rename when it is
# complete and on disk, so neither a concurrent start nor a power cut can leave half of it.
unpack_into() (
  umask 022
  # The folders above are not created: the home of the user etcd is often its data directory, which must stay empty.
  [ -d "${1%/*}/" ] || skip "$1" "there is no folder ${1%/*}"
  choose "$1" || skip "$1" "other users can replace it"
  [ -d "$cache" ] || mkdir "$cache" 2>/dev/null || [ -d "$cache" ] || skip "$1" "user $user cannot create it"
  is_private || skip "$1" "it is a link, or other users can change it"
  (umask 077 && : >>"$cache/lock") 2>/dev/null || skip "$1" "user $user cannot write to it"
  exec 7>>"$cache/lock"
  # With the lock, concurrent starts unpack only once, and what a killed start has left can be deleted.
  ! flock 7 2>/dev/null || rm -rf "$cache"/unpacking.*
  work=$(mktemp -d "$cache/unpacking.XXXXXX" 2>&1) || skip "$1" "$work"
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM
  error=$({ echo '#!/bin/sh' >"$work/probe" && chmod +x "$work/probe"; } 2>&1) || skip "$1" "$error"
  "$work/probe" 2>/dev/null || skip "$1" "programs cannot run there (noexec)"
  ! is_complete || exit 0

  [ ! -t 2 ] || echo "$program: unpacking to $cache/$release, which only the first start does" >&2
  error=$(tail -n +$archive_line -- "$0" 2>&1 >"$work/archive") || skip "$1" "$error"
  [ "$(sha256sum <"$work/archive")" = "$checksum  -" ] ||
    skip "$1" "$0 is damaged, or was replaced while it started; copy it again"
  error=$({
    mkdir "$work/new" && cd "$work/new" &&
      LC_ALL=C TAR_OPTIONS='' tar --strip-components=1 --no-same-owner -xvzf - <../archive >files &&
      find . ! -type l -exec sync {} +
  } 2>&1) || skip "$1" "$(echo "$error" | head -n 1)"
  [ ! -e "$cache/$release" ] || is_complete || mv "$cache/$release" "$work/incomplete"
  error=$(mv -T "$work/new" "$cache/$release" 2>&1) || is_complete || skip "$1" "$error"
  touch "$cache/$release"
  remove_old
)

if ! with_caches start_from; then
  if ! reasons=$(with_caches unpack_into) || ! with_caches start_from; then
    printf '%s\n' "$program: cannot unpack itself into any of these folders:" "$reasons" \
      "Run \"$0 --help\" once as root, or set PLINTH_CACHE_DIR to a folder with 400 MB of room where programs can run." >&2
    exit 1
  fi
fi
exec "$cache/$release/bin/$program" "$@"
