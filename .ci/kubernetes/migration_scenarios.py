"""External members below an API server, and docs/operate/migration.md."""
import base64
import http.client
import json
import re
import shutil

from clients import Api, Writers, request
from machines import PEERS, PLINTH, Process, wait_for
from pages import KUBERNETES, MIGRATION, replaced
from static_pods import StaticPods

ETCD = [PEERS / "etcd"]
SERVER = [PLINTH, "server"]
IN_PLACE = "Replace the members in place"
MOVE = "Move to new machines"

CERTIFICATES = """
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1"
openssl req -x509 $key -subj /CN=ca -keyout ca.key -out ca.crt
for name in server peer client; do
  openssl req -x509 $key -CA ca.crt -CAkey ca.key -subj /CN=$name -keyout $name.key -out $name.crt \\
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3
done
"""

CONFIGURATION = """\
name: m1
data-dir: /var/lib/plinth/m1.etcd
listen-client-urls: https://10.0.0.1:2379,https://127.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
listen-peer-urls: https://10.0.0.1:2380
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380,m3=https://10.0.0.3:2380
client-transport-security:
  cert-file: /etc/plinth/server.crt
  key-file: /etc/plinth/server.key
  trusted-ca-file: /etc/plinth/ca.crt
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/plinth/peer.crt
  key-file: /etc/plinth/peer.key
  trusted-ca-file: /etc/plinth/ca.crt
  client-cert-auth: true
"""


class Operator:
    """Types the page's commands. Someone who comes from etcd has the real etcdctl."""

    def __init__(self, machine, scheme, members):
        self.machine = machine
        self.scheme = scheme
        self.members = members
        machine.environment["PATH"] = f"{machine.home}/bin:{machine.environment['PATH']}"
        machine.type(f"mkdir bin; ln -s {PEERS}/etcdctl bin/")

    def type(self, commands, repeat_on=(), **variables):
        variables["ETCDCTL_ENDPOINTS"] = ",".join(f"{self.scheme}://{member.address}:2379" for member in self.members)
        return self.machine.type("".join(f"export {name}={value}\n" for name, value in variables.items()) + commands, repeat_on)

    def ask(self, command):
        return json.loads(self.type(f"etcdctl -w json {command}"))

    def statuses(self):
        return {member: each["Status"] for member, each in zip(self.members, self.ask("endpoint status"))}

    def leader(self):
        return wait_for("a leader", lambda: next((member for member, status in self.statuses().items()
                                                  if status["header"]["member_id"] == status.get("leader")), None))

    def versions(self):
        return {status["version"][:3] for status in self.statuses().values()}

    def assert_nothing_lost(self, writers, prefix):
        writers.close()
        keys = {base64.b64decode(pair["key"]).decode() for pair in self.ask(f"get --prefix --keys-only {prefix}")["kvs"]}
        assert {prefix + name for name in writers.acknowledged} <= keys
        revision = self.ask("get none")["header"]["revision"]
        hashes = json.loads(self.type(f"etcdctl -w json endpoint hashkv --rev {revision}",
                                      repeat_on=["future revision"]))
        assert len({each["HashKV"]["hash"] for each in hashes}) == 1, hashes


class External:
    """Three members with TLS, below kubeadm's API server."""

    def __init__(self, network, program):
        self.members = [network.machine(f"m{number}", number) for number in (1, 2, 3)]
        node = network.machine("cp1", 10)
        node.type(CERTIFICATES)
        self.processes = {}
        for member in self.members:
            for name in ("ca.crt", "server.crt", "server.key", "peer.crt", "peer.key"):
                shutil.copy(node.home / name, member.file(f"/etc/plinth/{name}"))
            lines = CONFIGURATION.splitlines(keepends=True)
            member.file("/etc/plinth/plinth.yaml").write_text("".join(
                line if line.startswith("initial-cluster:")
                else line.replace("m1", member.name).replace("10.0.0.1", member.address) for line in lines))
            self.start(member, program)
        for variable, name, place in (("CACERT", "ca.crt", "etcd/ca.crt"), ("CERT", "client.crt", "apiserver-etcd-client.crt"),
                                      ("KEY", "client.key", "apiserver-etcd-client.key")):
            shutil.copy(node.home / name, node.file(f"/etc/kubernetes/pki/{place}"))
            node.environment[f"ETCDCTL_{variable}"] = name
        self.operator = Operator(node, "https", self.members)

        head = replaced(KUBERNETES.block("kubeadm", 0).partition("etcd:\n")[0], "10.0.0.1", node.address)
        (node.home / "kubeadm.yaml").write_text(head + KUBERNETES.block("External etcd", 0))
        for phase in ("certs all", "kubeconfig all", "control-plane apiserver"):
            node.type(f"kubeadm init phase {phase} --config kubeadm.yaml")
        for process in self.processes.values():
            process.await_serving()
        self.api = Api(node)
        StaticPods(network, node, lambda: self.api)
        self.api.await_ready()

    def start(self, member, program):
        self.processes[member] = Process(member, program[0].name, [*program, "--config-file=/etc/plinth/plinth.yaml"])

    def replace_all_by(self, program, writers):
        leader = self.operator.leader()
        for member in sorted(self.members, key=lambda each: each is leader):
            self.operator.type(MIGRATION.block(IN_PLACE, 0))
            self.processes[member].stop()
            self.start(member, program)
            self.processes[member].await_serving()
            self.operator.type(MIGRATION.block(IN_PLACE, 1))
            writers.await_progress()


def external(network):
    """A new cluster of Plinth members serves kubeadm's API server."""
    cluster = External(network, SERVER)
    assert cluster.api.create_map("one") is None
    assert cluster.operator.ask("get /registry/configmaps/default/one")["count"] == 1
    assert cluster.operator.versions() == {"3.7"}


def in_place(network):
    """Three etcd members below an API server become Plinth and etcd again, and then Plinth for good."""
    cluster = External(network, ETCD)
    api, operator = cluster.api, cluster.operator
    writers = network.closes(Writers(api.create_map))

    def roll(what, program):
        lists = api.cache_lists()
        failed = writers.failures_during(what, lambda: cluster.replace_all_by(program, writers))
        print(f"  {api.cache_lists() - lists} caches listed again")
        assert operator.versions() == {"3.5"}
        return failed, api.cache_lists() - lists

    etcds_own, _ = roll("etcd to etcd", ETCD)
    there, back, again = roll("etcd to Plinth", SERVER), roll("Plinth to etcd", ETCD), roll("etcd to Plinth", SERVER)

    lists, raised = api.cache_lists(), []
    command = MIGRATION.block("Stay with Plinth", 0)
    assert writers.failures_during("upgrade", lambda: raised.append(operator.type(command))) == 0
    assert raised == ["Cluster version raised from 3.5 to 3.7\n"], raised
    assert operator.versions() == {"3.7"} and api.cache_lists() == lists
    assert operator.type(command) == "Cluster version is already 3.7\n"
    operator.assert_nothing_lost(writers, "/registry/configmaps/default/")
    assert [lists for _, lists in (there, back, again)] == [0, 0, 0]
    assert back[0] <= etcds_own
    # A stopping etcd leader may drop the writes that are under way, even if it did not in the first round.
    assert max(there[0], again[0]) <= max(etcds_own, Writers.COUNT)


def put(member, name):
    pair = {"key": base64.b64encode(f"/{name}".encode()).decode(), "value": base64.b64encode(b"x" * 2000).decode()}
    status, text = request(http.client.HTTPConnection(member.address, 2379, timeout=70), "POST", "/v3/kv/put", pair)
    return None if status == 200 else f"{member.name}: {status} {text}"


def new_machines(network):
    """A Plinth member replaces etcd's leader, and an etcd member replaces that one again."""
    members = [network.machine(f"e{number}", number) for number in (1, 2, 3)]
    operator = Operator(network.machine("admin", 100), "http", members)
    founders = ",".join(f"{member.name}=http://{member.address}:2380" for member in members)
    processes = {member: Process(member, "etcd", [
        *ETCD, f"--name={member.name}", f"--initial-cluster={founders}", "--enable-v2",
        *(f"--{flag}-urls=http://{member.address}:{port}" for flag, port in (
            ("listen-client", 2379), ("advertise-client", 2379), ("listen-peer", 2380), ("initial-advertise-peer", 2380)))
    ]) for member in members}
    for process in processes.values():
        process.await_serving()
    operator.type(MIGRATION.block("Before you start", 0))
    assert (operator.machine.home / "before.db").stat().st_size > 0
    operator.type(MIGRATION.block("Data of the v2 API", 0))
    assert json.loads((operator.machine.home / "v2-keys.json").read_text())["node"]["dir"]
    findings = operator.type(MIGRATION.block("Members with different voters", 0))
    assert "disagree" not in findings, findings
    writers = network.closes(Writers(lambda name: put(operator.members[hash(name) % 3], name)))

    def replace_leader(new, program):
        def step(number):
            return MIGRATION.block(MOVE, number).replace("p1", new.name).replace("10.0.0.11", new.address)

        added = operator.type(step(0), repeat_on=["unhealthy cluster"])
        new_id = re.search(r"Member +(\w+) added", added)[1]
        printed = re.search(r'ETCD_INITIAL_CLUSTER="(.*)"', added)[1]
        start = re.sub(r"--initial-cluster=\S+", f"--initial-cluster={printed}", replaced(step(1), "plinth server", program))
        processes[new] = Process(new, new.name, ["bash", "-c", f"exec {start}"])
        processes[new].await_serving()
        promote, compare = step(2).splitlines()
        operator.type(promote, repeat_on=["in sync with leader"], NEW=new_id)
        operator.type(compare, repeat_on=["not supported for learner"])
        old = operator.leader()
        old_id = f"{operator.statuses()[old]['header']['member_id']:x}"
        moving = writers.failures_during(f"leadership to {new.name}", lambda: operator.type(step(3), NEW=new_id))
        # An etcd leader drops the writes that arrive while it hands over.
        assert moving <= Writers.COUNT
        operator.members = [new if member is old else member for member in operator.members]
        writers.await_progress()

        def remove():
            operator.type(step(4), repeat_on=["unhealthy cluster"], OLD=old_id)
            wait_for("the removed member to stop", lambda: not processes[old].runs())

        writers.failures_during(f"removal of {old.name}", remove)
        assert len(writers.failures) == moving, writers.failures
        writers.failures.clear()
        assert operator.versions() == {"3.5"}

    replace_leader(network.machine("p1", 11), "plinth server")
    replace_leader(network.machine("e4", 4), str(ETCD[0]))
    operator.assert_nothing_lost(writers, "/")
