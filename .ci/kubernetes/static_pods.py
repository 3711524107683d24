"""Does the part of the kubelet's work that kubeadm waits for, without a container runtime."""
import hashlib
import json
import sys
import threading

from machines import PEERS, Process, wait_for

PODS = "/api/v1/namespaces/kube-system/pods"


class StaticPods:
    """Runs the command of each manifest as a process, and shows the node and its pods to the API server."""

    def __init__(self, network, machine, connect):
        """connect returns the Api, and is first called when a pod runs."""
        self.network = network
        self.machine = machine
        self.connect = connect
        self.manifests = machine.file("/etc/kubernetes/manifests/etcd.yaml").parent
        self.running = {}  # by name: the manifest's text, its pod, and the process
        self.shown = {}  # by name: the pod that the API server has
        self.is_ending = threading.Event()
        health = machine.folder / "health"
        health.mkdir()
        (health / "healthz").write_text("ok")
        Process(machine, "health", [sys.executable, "-m", "http.server", "-b", "127.0.0.1", "-d", health, "10248"])
        self.threads = [threading.Thread(target=self.repeat, args=[step]) for step in (self.follow, self.show)]
        for thread in self.threads:
            thread.start()
        network.closes(self)

    def repeat(self, step):
        while not self.is_ending.wait(0.3):
            step()

    def texts(self):
        try:
            return {file.stem: text for file in self.manifests.glob("*.yaml") if (text := file.read_text())}
        except FileNotFoundError:
            return self.texts()

    def follow(self):
        texts = self.texts()
        # The API server ends before its etcd does.
        for name, (text, _, process) in sorted(self.running.items(), key=lambda item: item[0] == "etcd"):
            if texts.get(name) != text or not process.runs():
                process.stop()
                del self.running[name]
        for name in sorted(texts.keys() - self.running.keys()):
            pod = self.mirror_pod(texts[name])
            container = pod["spec"]["containers"][0]
            program, *flags = container["command"]
            folder = self.network.programs if "plinth" in container["image"] else PEERS
            self.running[name] = texts[name], pod, Process(self.machine, name, [folder / program, *flags])

    def mirror_pod(self, text):
        digest = hashlib.sha256(text.encode()).hexdigest()
        copy = self.machine.folder / "manifest.yaml"
        copy.write_text(text)
        pod = json.loads(self.machine.type(
            f"kubectl annotate --local -f {copy} -o json kubernetes.io/config.{{hash,mirror}}={digest}"))
        pod["metadata"]["name"] += f"-{self.machine.name}"
        pod["spec"].update(nodeName=self.machine.name, tolerations=[{"operator": "Exists"}])
        return pod

    def show(self):
        for name, (_, pod, _) in list(self.running.items()):
            if self.shown.get(name) != pod and self.register() and self.publish(pod):
                self.shown[name] = pod

    def register(self):
        name = self.machine.name
        node = {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"nodeInfo": {"kubeletVersion": "v1.34.3"}, "daemonEndpoints": {"kubeletEndpoint": {"Port": 10250}}}}
        return self.connect().send("POST", "/api/v1/nodes", node)[0] in (201, 409)

    def publish(self, pod):
        api, path = self.connect(), f"{PODS}/{pod['metadata']['name']}"
        running = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
        api.send("DELETE", f"{path}?gracePeriodSeconds=0")
        return api.send("POST", PODS, pod)[0] == 201 and api.send("PATCH", f"{path}/status", running)[0] == 200

    def await_etcd(self):
        """Waits until the member of the present manifest serves. Returns its image."""
        def present():
            found = self.running.get("etcd")
            return found if found and found[0] == self.texts().get("etcd") else None

        _, pod, process = wait_for("the static pod etcd", present)
        process.await_serving()
        wait_for("the mirror pod", lambda: self.shown.get("etcd") == pod)
        return pod["spec"]["containers"][0]["image"]

    def close(self):
        self.is_ending.set()
        for thread in self.threads:
            thread.join()
