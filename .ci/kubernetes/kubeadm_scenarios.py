"""docs/operate/kubernetes.md under kubeadm."""
import functools
import json
import re
import shutil

import decoding
from clients import Api
from machines import PEERS, wait_for
from pages import KUBERNETES, replaced
from static_pods import StaticPods

TAG = "3.7.4-plinth.0.6"
SWAP = "Swap the image of a running cluster"
BACKUP = "Back up and defragment"


def variables():
    return KUBERNETES.block(BACKUP, 0)


def ask(node, command):
    """Runs the real etcdctl against the node's member."""
    return json.loads(node.type(f"{variables()}{PEERS}/etcdctl -w json {command}"))


def version(node):
    return ask(node, "endpoint status")[0]["Status"]["version"]


def init(network, node, config):
    connect = functools.cache(lambda: Api(node))
    pods = StaticPods(network, node, connect)
    (node.home / "kubeadm.yaml").write_text(config)
    node.type(KUBERNETES.block("kubeadm", 1))
    connect().await_ready()
    return connect(), pods


def join(network, first, node, api):
    """The phases of kubeadm join that add a member. One API server is enough."""
    for name in ("admin.conf", "pki/ca.crt", "pki/ca.key", "pki/sa.key", "pki/sa.pub", "pki/front-proxy-ca.crt",
                 "pki/front-proxy-ca.key", "pki/etcd/ca.crt", "pki/etcd/ca.key"):
        shutil.copy(first.file(f"/etc/kubernetes/{name}"), node.file(f"/etc/kubernetes/{name}"))
    pods = StaticPods(network, node, lambda: api)
    node.type("kubeadm join phase control-plane-prepare certs --control-plane --discovery-file /etc/kubernetes/admin.conf")
    node.type("kubeadm join phase etcd-join --control-plane")
    pods.await_etcd()
    return pods


def store_tag(node, tag):
    node.type(KUBERNETES.block("Upgrade", 0))
    config = node.home / "kubeadm.yaml"
    config.write_text(re.sub(r"imageTag: .*", f"imageTag: {tag}", config.read_text()))
    node.type(KUBERNETES.block("Upgrade", 1))


def new_cluster(network):
    """kubeadm init, join and upgrade with the page's configuration; then backup and restore."""
    nodes = [network.machine(f"cp{number}", number) for number in (1, 2, 3)]
    first = nodes[0]
    api, first_pods = init(network, first, KUBERNETES.block("kubeadm", 0))
    pods = [first_pods] + [join(network, first, node, api) for node in nodes[1:]]
    assert_one_cluster(nodes)
    assert version(first).startswith("3.7.")

    next_tag = TAG + ".1"
    store_tag(first, next_tag)
    first.type(KUBERNETES.block("Upgrade", 2))
    assert first_pods.await_etcd() == f"registry.example/etcd:{next_tag}"
    api.await_ready()

    restore(nodes, pods, api)
    assert '"containers"' in first.type(variables() + KUBERNETES.block("Read stored objects", 0))


def restore(nodes, pods, api):
    first = nodes[0]
    assert api.create_map("in-the-backup") is None
    first.type(variables() + KUBERNETES.block(BACKUP, 1))
    assert api.create_map("after-the-backup") is None
    revision = ask(first, "get none")["header"]["revision"]

    for node in nodes:
        node.type(KUBERNETES.block("Restore", 0))
    wait_for("the pods to end", lambda: not any(each.running for each in pods))
    for node in nodes:
        if node is not first:
            shutil.copy(first.home / "backup.db", node.home)
        node.type(replaced(KUBERNETES.block("Restore", 1), "name=cp1 address=10.0.0.1",
                           f"name={node.name} address={node.address}"))
    for node in nodes:
        node.type(KUBERNETES.block("Restore", 2))
    for each in pods:
        each.await_etcd()
    assert len(first.type(variables() + KUBERNETES.block("Restore", 3)).splitlines()) == len(nodes)
    assert_one_cluster(nodes)

    api.await_ready()
    assert api.maps() & {"in-the-backup", "after-the-backup"} == {"in-the-backup"}
    assert api.create_map("after-the-restore") is None
    for node in nodes:
        found = ask(node, "get /registry/configmaps/default/after-the-restore")
        assert found["count"] == 1 and found["header"]["revision"] > revision, found


def assert_one_cluster(nodes):
    lists = [ask(node, "member list") for node in nodes]
    assert len({each["header"]["cluster_id"] for each in lists}) == 1, lists
    for each in lists:
        voters = [member["name"] for member in each["members"] if not member.get("isLearner")]
        assert sorted(voters) == [node.name for node in nodes], each


def swapped_image(network):
    """A cluster that kubeadm made with etcd gets Plinth's image, etcd's again, and Plinth's by kubeadm upgrade."""
    node = network.machine("cp1", 1)
    api, pods = init(network, node, replaced(KUBERNETES.block("kubeadm", 0), TAG, "3.5.30-0"))
    written = set()

    def runs(tag):
        assert pods.await_etcd() == f"registry.example/etcd:{tag}"
        assert version(node).startswith("3.5.")
        api.await_ready()
        name = f"step-{len(written)}"
        assert api.create_map(name) is None
        written.add(name)
        assert ask(node, "get --prefix --keys-only /registry/configmaps/default/step-")["count"] == len(written)

    runs("3.5.30-0")
    node.type(KUBERNETES.block(SWAP, 0))
    runs(TAG)
    node.type(KUBERNETES.block(SWAP, 1))
    runs("3.5.30-0")
    store_tag(node, TAG)
    node.type(KUBERNETES.block("Upgrade", 3))
    runs(TAG)
    decoding.compare_with_api_server(node, api, variables())
