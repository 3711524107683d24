"""Machines for the scenarios: namespaces on one bridge, each with its own name, /etc, /var/lib and home."""
import os
import subprocess
import time
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PEERS = Path(os.environ.get("PLINTH_PEERS") or TOP / ".peers").resolve() / "bin"
PLINTH = TOP / "plinth"
LIMIT_SECONDS = 300
BRIDGE = "10.0.0.254"

# kubeadm's preflight checks need a container runtime.
KUBEADM = """#!/bin/sh
case "$*" in
  *" phase "*) ;;
  init* | "upgrade apply"* | "upgrade node"*) set -- "$@" --skip-phases=preflight ;;
esac
exec "%s" "$@"
"""

PREPARE = """
hostname "$0"
for path in /etc /var/lib; do
  mkdir -p "upper$path" "work$path"
  mount -t overlay overlay -o "lowerdir=$path,upperdir=$PWD/upper$path,workdir=$PWD/work$path" "$path"
done
for path in /etc/kubernetes /etc/plinth /var/lib/etcd /var/lib/kubelet /var/lib/plinth; do
  mkdir -p "$path" "own$path"
  mount --bind "own$path" "$path"
done
mount -t tmpfs tmpfs /run
echo ready
exec sleep infinity
"""


def wait_for(what, condition):
    """Returns the first true result of the condition."""
    limit = time.monotonic() + LIMIT_SECONDS
    while not (result := condition()):
        assert time.monotonic() < limit, f"waited {LIMIT_SECONDS} s for {what}"
        time.sleep(0.2)
    return result


def ip(arguments):
    subprocess.run(["ip", *arguments.split()], check=True)


class Process:
    """A server on a machine. Its output goes to a log file."""

    def __init__(self, machine, name, command):
        self.log_file = machine.folder / f"{name}-{len(machine.processes)}.log"
        with self.log_file.open("w") as log:
            self.popen = subprocess.Popen(machine.entered(command), env=machine.environment, stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log)
        machine.processes.append(self)

    def runs(self):
        return self.popen.poll() is None

    def has_logged(self, text):
        return text in self.log_file.read_text(errors="replace")

    def await_serving(self):
        ready = "ready to serve client requests"
        wait_for(f"the member of {self.log_file}", lambda: self.has_logged(ready) or not self.runs())
        assert self.runs(), f"the member has ended: {self.log_file}"

    def stop(self):
        """Like systemd and the kubelet: SIGTERM, and SIGKILL after a while."""
        self.popen.terminate()
        try:
            self.popen.wait(30)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self):
        self.popen.kill()
        self.popen.wait()


class Machine:
    def __init__(self, network, name, number):
        self.name = name
        self.address = f"10.0.0.{number}"
        self.folder = network.folder / name
        self.home = self.folder / "home"
        self.home.mkdir(parents=True)
        self.processes = []
        self.environment = {"PATH": f"{network.programs}:{PEERS}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(self.home),
                            "JAVA_HOME": network.java_home, "PLINTH_BUILD": "off", "ETCDCTL_COMMAND_TIMEOUT": "60s",
                            "ETCDCTL_DIAL_TIMEOUT": "60s", "PLINTH_JAVA_OPTS": os.environ.get("PLINTH_JAVA_OPTS", "")}
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "sh", "-ec", PREPARE, name],
                                       cwd=self.folder, stdout=subprocess.PIPE)
        assert self.holder.stdout.readline() == b"ready\n", f"cannot make the machine {name}"
        link = f"v{self.holder.pid}"
        ip(f"link add {link} type veth peer name eth0 netns {self.holder.pid}")
        ip(f"link set {link} master bridge up")
        self.type(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up\n"
                  f"ip route add default via {BRIDGE}")

    def entered(self, command):
        return ["nsenter", f"--target={self.holder.pid}", "--net", "--mount", "--uts",
                "env", f"--chdir={self.home}", *map(str, command)]

    def file(self, path):
        """Where the test finds a file in one of the machine's own folders. Creates its folder."""
        file = self.folder / "own" / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    def attempt(self, script):
        return subprocess.run(self.entered(["bash", "-euo", "pipefail", "-c", script]), env=self.environment,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2 * LIMIT_SECONDS)

    def type(self, script, repeat_on=()):
        """Runs commands, which must succeed, and returns their standard output."""
        def outcome():
            ended = self.attempt(script)
            with (self.folder / "typed.log").open("a") as log:
                log.write(f"$ {script}\n{ended.stdout[:10000]}{ended.stderr}\n")
            is_too_early = ended.returncode != 0 and any(text in ended.stderr for text in repeat_on)
            return None if is_too_early else ended

        ended = wait_for(script, outcome)
        assert ended.returncode == 0, f"on {self.name}: {script}\n{ended.stdout[-2000:]}{ended.stderr}"
        return ended.stdout

    def close(self):
        for process in self.processes:
            process.kill()
        self.holder.kill()
        self.holder.wait()


class Network:
    """The machines of a scenario. The test itself has an address on their bridge, and nothing leads outside."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.java_home = subprocess.check_output([PLINTH, "--print-java-home"], text=True).strip()
        self.closing = []
        self.programs = self.folder / "bin"
        self.programs.mkdir()
        for name in ("plinth", "etcd", "etcdctl", "etcdutl"):
            (self.programs / name).symlink_to(PLINTH)
        # kubeadm tells systemd to start the kubelet. Here the scenario does that.
        (self.programs / "systemctl").symlink_to("/bin/true")
        (self.programs / "kubeadm").write_text(KUBEADM % (PEERS / "kubeadm"))
        (self.programs / "kubeadm").chmod(0o755)
        ip("link add bridge type bridge")
        ip(f"address add {BRIDGE}/24 dev bridge")
        ip("link set bridge up")

    def machine(self, name, number):
        return self.closes(Machine(self, name, number))

    def closes(self, part):
        self.closing.append(part)
        return part

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for part in reversed(self.closing):
            part.close()
        ip("link delete bridge")
