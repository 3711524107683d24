# shellcheck shell=bash disable=SC2034  # the scenarios use these variables
# The functions of the scenarios. The class BesideEtcd sets the other variables in capitals. PLINTH is empty when a
# scenario runs with etcd. What a scenario prints is compared, and so is whether it ends with 0.
set -eu
export PLINTH_BUILD=off
WORK=$PWD
ETCD=$OUT/bin/etcd ETCDCTL=$OUT/bin/etcdctl ETCDUTL=$OUT/bin/etcdutl
URL=http://127.0.0.1:$PORT PEER_URL=http://127.0.0.1:$((PORT + 1)) SECURE_URL=https://127.0.0.1:$((PORT + 2))
# A member of etcd for the tools. Its key "key" has the value "value".
TARGET=http://127.0.0.1:$TARGET_PORT SECURE_TARGET=https://127.0.0.1:$((TARGET_PORT + 2))
CA=test-authority.pem CERT=member.pem KEY=member-key.pem

# The commands that set up the surroundings, each of which executes the rest of its arguments.
wrap=()
member=

clean_up() {
  [ -z "$member" ] || kill -KILL "$member" 2>/dev/null || true
  wait 2>/dev/null
  [ -z "${cgroup:-}" ] || rmdir "$cgroup"
  cd / && chmod -R u+rwX "$WORK" && rm -rf "$WORK" "${OUT:?}/bin"
}
trap clean_up EXIT

listing() {
  find "$WORK" 2>/dev/null | sort
}

failed() {
  listing | diff "$OUT/before" - >"$OUT/changed" || true
  exit 3
}

# Runs a tool in the surroundings.
run() {
  listing >"$OUT/before"
  rm -f "$OUT/errors"
  "${wrap[@]}" "$@" 2>"$OUT/errors" || failed
}

# The same for a tool whose standard error is compared too.
run_quiet() {
  run "$@"
  cat "$OUT/errors"
}

page() {
  { exec 5<>"/dev/tcp/127.0.0.1/$PORT" && printf 'GET %s HTTP/1.0\r\n\r\n' "$1" >&5 && cat <&5; } 2>/dev/null
}

# Starts a member in the surroundings, and waits until it serves. A background job would ignore SIGINT.
launch() {
  listing >"$OUT/before"
  env --default-signal "${wrap[@]}" "$@" <&0 >"$OUT/log" 2>&1 &
  member=$!
  # A tool that runs meanwhile replaces this link, and leaves the log alone.
  ln -sf log "$OUT/errors"
  until [[ $(page /health) == *'"health":"true"'* ]]; do
    kill -0 "$member" 2>/dev/null || failed
    sleep 0.2
  done
}

addresses=(--listen-client-urls "$URL" --advertise-client-urls "$URL" --listen-peer-urls "$PEER_URL"
  --initial-advertise-peer-urls "$PEER_URL" --initial-cluster "default=$PEER_URL"
  --heartbeat-interval 10 --election-timeout 100)

serve() {
  launch "$ETCD" "${addresses[@]}" "$@"
}

# Prints a configuration file with the same addresses.
configuration() {
  printf '%s: %s\n' "${addresses[@]#--}" data-dir "$WORK/data"
}

# Ends the member with a signal. Prints its exit code, and the lines of its log that are not JSON.
stop() {
  kill "-${1:-TERM}" "$member"
  wait "$member" 2>/dev/null || echo "ended with $?"
  member=
  grep -av '^{' "$OUT/log" || true
}

# etcd's own client, outside of the surroundings.
client() {
  "$PEERS/etcdctl" --endpoints "$URL" --dial-timeout 30s --command-timeout 30s "$@"
}

# Makes the member use all of its kinds of threads and files.
exercise() {
  head -c 500000 /dev/zero | client put key
  client put key value
  { client compaction --physical 3 && client defrag && client endpoint hashkv; } >/dev/null
  client snapshot save "$OUT/snapshot" >/dev/null 2>&1
  client get key
  page /metrics | grep -c '^etcd_server_has_leader 1'
}

# Runs a command that only makes sense with Plinth.
if_plinth() {
  [ -z "$PLINTH" ] || "$@"
}

# Runs the shell code $1 in a mount namespace of its own. "keep" protects folders from changes of the mounts above them.
mounts() {
  export WORK
  # shellcheck disable=SC2016  # the inner shell expands it
  wrap+=(unshare --mount bash -ec 'keep() { for each; do mount --bind "$each" "$each"; done; }
    '"$1"'; cd "$PWD"; exec "$@"' bash)
}

# Runs the programs as a user without an account, a home or privileges, who owns our files.
as_nobody() {
  wrap+=(unshare --map-user=61234 --map-group=61234 env -u HOME -u USER -u LOGNAME)
}

# The same for a user who is not root outside of a namespace either.
switch_user_as_root() {
  wrap+=(setpriv --reuid 61235 --regid 61235 --clear-groups --securebits +no_setuid_fixup --inh-caps +dac_override
    --ambient-caps +dac_override)
}

limit_tasks_as_root() {
  cgroup=/sys/fs/cgroup/pids
  [ -d $cgroup ] || cgroup=/sys/fs/cgroup
  cgroup=$(mktemp -d $cgroup/plinth-test-XXXXXX)
  echo "$1" >"$cgroup/pids.max"
  # shellcheck disable=SC2016  # the inner shell expands it
  wrap+=(sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$cgroup")
}

# Adds a seccomp filter for a setting of a systemd unit.
filter() {
  wrap+=(python3 -S "$RESOURCES/filter.py" "$@" --)
}

# Moves the programs into the folder $1, with the libraries and the Java of a release.
install_into() {
  export INSTALLED=$1
  mkdir -p "$1"/{bin,lib,runtime}
  cp "$CHECKOUT/plinth" "$1/bin"
  for name in etcd etcdctl etcdutl; do
    if [ -n "$PLINTH" ]; then ln -s plinth "$1/bin/$name"; else ln -s "$PEERS/$name" "$1/bin"; fi
  done
  ETCD=$1/bin/etcd ETCDCTL=$1/bin/etcdctl ETCDUTL=$1/bin/etcdutl
  # shellcheck disable=SC2016  # the inner shell expands it
  mounts 'mount --bind "$CHECKOUT/target/dist/lib" "$INSTALLED/lib"
    mount --bind "$CHECKOUT/server/launcher/src/main/sh" "$INSTALLED/lib/launcher"
    [ -n "${without_runtime:-}" ] || mount --bind "$JAVA_HOME" "$INSTALLED/runtime"'
}

run_target() {
  serve --listen-client-urls "$URL,$SECURE_URL" --cert-file "$FILES/$CERT" --key-file "$FILES/$KEY" \
    --trusted-ca-file "$FILES/$CA" --client-cert-auth
  client put key value
  client snapshot save "$FILES/snapshot.db"
  wait
}

await_target() {
  until [ -e "$FILES/snapshot.db" ]; do
    sleep 0.2
  done
}
