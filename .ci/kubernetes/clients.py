"""The scenarios' own clients: for the API server, and for writing while members change."""
import base64
import http.client
import json
import ssl
import threading
import time

from machines import wait_for

MAPS = "/api/v1/namespaces/default/configmaps"
UNREACHABLE = 0


def request(connection, method, path, body=None):
    """The status and the text of the response."""
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": kind})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as e:
        return UNREACHABLE, repr(e)
    finally:
        connection.close()


class Api:
    """The API server on a machine for which kubeadm has written its kubeconfig files."""

    def __init__(self, machine):
        self.address = machine.address
        config = machine.type("kubectl --kubeconfig /etc/kubernetes/super-admin.conf config view --raw -o json")
        user = json.loads(config)["users"][0]["user"]
        identity = machine.folder / "super-admin.pem"
        identity.write_bytes(b"".join(base64.b64decode(user[f"client-{part}-data"]) for part in ("certificate", "key")))
        self.tls = ssl.create_default_context(cafile=machine.file("/etc/kubernetes/pki/ca.crt"))
        self.tls.load_cert_chain(identity)

    def send(self, method, path, body=None):
        return request(http.client.HTTPSConnection(self.address, 6443, timeout=70, context=self.tls), method, path, body)

    def get(self, path):
        status, text = self.send("GET", path)
        assert status == 200, f"{path}: {status} {text}"
        return json.loads(text)

    def await_ready(self):
        for path in ("/readyz", "/api/v1/namespaces/default"):
            wait_for(f"{path} of the API server", lambda: self.send("GET", path)[0] == 200)

    def create_map(self, name):
        """Returns None, or why it failed."""
        status, text = self.send("POST", MAPS, {"metadata": {"name": name}, "data": {"text": "x" * 2000}})
        return None if status == 201 else f"{status} {text.strip()}"

    def maps(self):
        return {item["metadata"]["name"] for item in self.get(MAPS)["items"]}

    def cache_lists(self):
        """How often the watch caches have listed their objects."""
        lines = self.send("GET", "/metrics")[1].splitlines()
        count = sum(int(line.split()[-1]) for line in lines
                    if line.startswith("apiserver_watch_cache_initializations_total"))
        assert count > 0
        return count


class Writers:
    """Threads that write new names, and never repeat a write that failed."""
    COUNT = 3
    PAUSE_SECONDS = 0.1

    def __init__(self, write):
        self.write = write
        self.acknowledged = []
        self.failures = []
        self.is_ending = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=[number]) for number in range(self.COUNT)]
        self.writing = [threading.Lock() for _ in self.threads]
        for thread in self.threads:
            thread.start()

    def run(self, number):
        while not self.is_ending.wait(self.PAUSE_SECONDS):
            name = f"w{number}-{time.monotonic_ns()}"
            with self.writing[number]:
                failure = self.write(name)
                (self.failures if failure else self.acknowledged).append(failure or name)

    def await_progress(self):
        """Waits for the writes that are under way, and for some more."""
        for lock in self.writing:
            with lock:
                pass
        goal = len(self.acknowledged) + 5 * self.COUNT
        wait_for("writes", lambda: len(self.acknowledged) >= goal)

    def failures_during(self, what, action):
        acknowledged, failed = len(self.acknowledged), len(self.failures)
        action()
        self.await_progress()
        failures = self.failures[failed:]
        print(f"{what}: {len(self.acknowledged) - acknowledged} writes, {len(failures)} failed", *failures, sep="\n  ")
        return len(failures)

    def close(self):
        self.is_ending.set()
        for thread in self.threads:
            thread.join()
