# shellcheck shell=bash
# A cluster of three members with the keyspaces "shop" and "blog". The scripts "keyspaces" and "rolling" read this from
# the top of the checkout, with their arguments OLD_PLINTH [FIRST_PORT].
old=$1
base=${2:-23810}
peer_port=$((base + 3))
declare -A ports=([main]=$base [shop]=$((base + 1)) [blog]=$((base + 2)))

scratch=$(mktemp -d)
# The process IDs by the members' numbers. Other processes that must end with the script use other numbers.
pids=()
trap '[ ${#pids[@]} = 0 ] || kill -9 "${pids[@]}" || true; rm -rf "$scratch"' EXIT

fail() { tail -n 20 "$scratch"/*.log >&2; echo "old-releases/${0##*/}: $1" >&2; exit 1; }
# A keyspace has the same port on all members, so each member needs its own address.
url() { echo "http://127.0.0.$((10 + $1)):$2"; }
cluster="m1=$(url 1 $peer_port),m2=$(url 2 $peer_port),m3=$(url 3 $peer_port)"

# usage: ctl MEMBER STORE COMMAND...
ctl() {
  "$PLINTH_PEERS/bin/etcdctl" --endpoints "$(url "$1" "${ports[$2]}")" --dial-timeout 120s --command-timeout 120s "${@:3}"
}
old_ctl() { "$old" ctl --endpoints "$(url 1 "$base")" --dial-timeout 120s --command-timeout 120s "$@"; }
# usage: hash_of MEMBER STORE [FLAG]...
hash_of() { ctl "$1" "$2" get ready && ctl "$1" "$2" endpoint hashkv "${@:3}" | cut -d, -f2; }

# usage: start MEMBER PROGRAM BACKUP_FOLDER [FLAG]...
start() {
  "$2" server --name "m$1" --data-dir "$scratch/m$1" --initial-cluster "$cluster" \
    --listen-client-urls "$(url "$1" "$base")" --advertise-client-urls "$(url "$1" "$base")" \
    --listen-peer-urls "$(url "$1" $peer_port)" --initial-advertise-peer-urls "$(url "$1" $peer_port)" \
    --backup-url "file://$3" "${@:4}" 2>>"$scratch/m$1.log" &
  pids[$1]=$!
}

# usage: start_all PROGRAM BACKUP_FOLDER [FLAG]...
start_all() {
  for member in 1 2 3; do start $member "$@"; done
  for member in 1 2 3; do ctl $member main get ready || fail "member m$member does not serve"; done
}

create_keyspaces() {
  for store in shop blog; do old_ctl keyspace create $store --port "${ports[$store]}" >/dev/null; done
}

old_backup_now() {
  local store
  old_ctl backup now >/dev/null || return
  for store in shop blog; do old_ctl backup now --keyspace $store >/dev/null || return; done
}

kill_all() {
  kill -9 "${pids[@]}"
  wait "${pids[@]}" 2>/dev/null || true
  pids=()
}

# BACKUP_FOLDER: replaces all data directories by what this build restores.
restore_all() {
  rm -r "$scratch"/m{1,2,3}
  for member in 1 2 3; do
    ./plinth util backup restore --from "file://$1" --data-dir "$scratch/m$member" --name "m$member" \
      --initial-advertise-peer-urls "$(url $member $peer_port)" --initial-cluster "$cluster" >>"$scratch/restore.log" 2>&1 ||
      fail "cannot restore m$member"
  done
}
