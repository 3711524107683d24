"""Compares what --decode k8s prints with the JSON of the API server."""
import base64
import json
from pathlib import Path

from machines import wait_for

KINDS_MIN = 30
# The API server fills these in when it reads the object. They are not stored.
DEFAULTED = {"PersistentVolumeClaim.status.phase: None instead of 'Pending'",
             "StatefulSet.spec.volumeClaimTemplates[].apiVersion: None instead of 'v1'",
             "StatefulSet.spec.volumeClaimTemplates[].kind: None instead of 'PersistentVolumeClaim'"}


def differences(ours, theirs, path):
    """Ours may have more fields, if they have no content."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for name in ours.keys() | theirs.keys():
            if theirs.get(name) is not None:
                yield from differences(ours.get(name), theirs[name], f"{path}.{name}")
            elif not is_blank(ours.get(name)):
                yield f"{path}.{name}: only we have {ours[name]!r}"
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for our_item, their_item in zip(ours, theirs):
            yield from differences(our_item, their_item, f"{path}[]")
    elif ours != theirs and not (ours is None and theirs in ("", [])):
        yield f"{path}: {ours!r} instead of {theirs!r}"


def is_blank(value):
    return all(map(is_blank, value.values())) if isinstance(value, dict) else not value


def listed(api, version, kind, revision):
    """The objects as they were at that revision, because controllers keep changing them."""
    version = version.replace("resource.k8s.io/v1beta2", "resource.k8s.io/v1")
    base = f"/apis/{version}" if "/" in version else f"/api/{version}"
    # A few kinds are stored in a version that is no longer served, or are not served at all.
    status, text = api.send("GET", base)
    resources = [] if status == 404 else json.loads(text)["resources"]
    names = [each["name"] for each in resources if each["kind"] == kind and "/" not in each["name"]]
    if not names:
        return []
    path = f"{base}/{names[0]}?resourceVersion={revision}&resourceVersionMatch=Exact"
    # The member has just restarted, and the API server answers 504 while its cache is behind the revision.
    wait_for(f"the cache of {path}", lambda: api.send("GET", path)[0] != 504)
    return api.get(path)["items"]


def compare_with_api_server(node, api, variables):
    node.type(f"kubectl --kubeconfig /etc/kubernetes/admin.conf create --validate=false"
              f" -f {Path(__file__).resolve().with_name('objects.yaml')}")
    stored, found, compared = {}, set(), set()
    response = json.loads(node.type(variables + "plinth ctl get /registry/ --prefix --decode k8s -w json"))
    for pair in response["kvs"]:
        value = json.loads(base64.b64decode(pair["value"]))
        if "fields" in value:
            found.add(f"{value['apiVersion']} {value['kind']} has no field names")
        value["metadata"]["resourceVersion"] = str(pair["mod_revision"])
        stored.setdefault((value.pop("apiVersion"), value.pop("kind")), {})[str(pair["mod_revision"])] = value
    for (version, kind), by_revision in stored.items():
        for theirs in listed(api, version, kind, response["header"]["revision"]):
            compared.add(kind)
            found.update(differences(by_revision[theirs["metadata"]["resourceVersion"]], theirs, kind))
    assert found <= DEFAULTED, "\n".join(sorted(found - DEFAULTED))
    assert len(compared) >= KINDS_MIN, compared
    print(f"--decode k8s agrees with the API server on {len(compared)} kinds")
