# shellcheck shell=sh
# What the tests of the service share: a client that keeps writing, and assertions about the service.
export DEBIAN_FRONTEND=noninteractive PLINTH_SKIP_TRAINING=1
cd /root || exit
# shellcheck disable=SC2034  # the tests use it
settings=/etc/plinth/plinth.yaml

property() { systemctl show --value -p "$1" plinth; }

# Each write has a new connection and is not repeated, so a refused connection is a failure too.
write() {
  while [ ! -e stop ]; do
    curl -sSf --max-time 120 -o /dev/null -d '{"key": "a2V5"}' http://127.0.0.1:2379/v3/kv/put 2>>failed && echo >>written
    sleep 0.05
  done
}
await_writes() {
  wanted=$(($(wc -l <written) + 5))
  while [ "$(wc -l <written)" -lt $wanted ] && [ ! -s failed ]; do sleep 0.1; done
  [ ! -s failed ] || { cat failed >&2; exit 1; }
}

# The service has one process, which systemd has not restarted, and the client has noticed nothing.
serves() {
  await_writes
  check [ "$(property SubState):$(property NRestarts)" = running:0 ]
  check [ "$(cat "/sys/fs/cgroup$(property ControlGroup)/cgroup.procs")" = "$(property MainPID)" ]
}
has_new_process() {
  serves
  check [ "$(property MainPID)" != "$main" ]
  main=$(property MainPID)
}
has_same_process() {
  serves
  check [ "$(property MainPID)" = "$main" ]
}

start_writing() {
  main=$(property MainPID)
  touch written failed
  write &
  writer=$!
  has_same_process
}
stop_writing() {
  touch stop
  wait $writer
}
has_all_writes() {
  prints "\"version\":\"$(wc -l <written)\"" curl -sSf -d '{"key": "a2V5"}' http://127.0.0.1:2379/v3/kv/range
}
