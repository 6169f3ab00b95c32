#!/usr/bin/python3
"""Stands in for kubectl and its API server, as far as the setup script for Kubernetes uses them.

KUBECTL_STATE names a JSON file with {"objects": [...], "calls_left": N}. Once `calls_left` reaches 0, every call fails.
"""

import json
import os
import sys


def merged(value, patch):
    if not isinstance(patch, dict):
        return patch
    value = value if isinstance(value, dict) else {}
    keys = {**value, **patch}
    return {
        key: merged(value.get(key), patch[key]) if key in patch else value[key]
        for key in keys
        if patch.get(key, True) is not None
    }


def field(value, path):
    values = [value]
    for key in path.strip("{}.").replace("[*]", ".*").split("."):
        values = [one for it in values for one in (it if key == "*" else [it[key]] if key in it else [])]
    return ",".join(values)


def option(name):
    return arguments[arguments.index(name) + 1]


def get(found):
    style, _, paths = option("-o").partition("=") if "-o" in arguments else ("json", "", "")
    for one in found:
        if style == "custom-columns":
            print("   ".join(field(one, path.split(":")[1]) or "<none>" for path in paths.split(",")))
        else:
            print(field(one, paths) if style == "jsonpath" else json.dumps(one))


def create(one):
    if "resourceVersion" in one["metadata"]:
        sys.exit("resourceVersion should not be set on objects to be created")
    if any(it["kind"] == one["kind"] and it["metadata"]["name"] == one["metadata"]["name"] for it in objects):
        sys.exit("AlreadyExists")
    objects.append({**one, "status": {"phase": "Bound"}})


def act_on_stored():
    found = [one for one in objects if one["kind"].lower() == kind.removesuffix("s")]
    if not kind.endswith("s"):
        found = [one for one in found if one["metadata"]["name"] == name]
        if not found and "--ignore-not-found" not in arguments:
            sys.exit("NotFound")
    if verb == "get":
        return get(found)
    [one] = found
    patch = json.loads(option("-p")) if verb == "patch" else {"metadata": {"deletionTimestamp": "now"}}
    if "csi" in patch.get("spec", {}):
        sys.exit("spec.persistentvolumesource is immutable after creation")
    one.update(merged(one, patch))
    if "deletionTimestamp" in one["metadata"] and not one["metadata"].get("finalizers"):
        objects.remove(one)


arguments = sys.argv[3:] if sys.argv[1] == "-n" else sys.argv[1:]
verb, kind, name = [*arguments, ""][:3]
text = sys.stdin.read() if "-f" in arguments else ""
if "--local" in arguments:
    print(json.dumps(merged(json.loads(text), json.loads(option("-p")) if verb == "patch" else {})))
elif "--dry-run=client" in arguments:
    volume = arguments[3].removeprefix("--from-literal=volume=")
    print(json.dumps({"kind": "ConfigMap", "metadata": {"name": name}, "data": {"volume": volume}}))
elif verb != "apply" and kind not in ("crd", "namespace", "drivers.csi.ceph.io"):
    with open(os.environ["KUBECTL_STATE"]) as file:
        state = json.load(file)
    if state["calls_left"] == 0:
        sys.exit("The connection to the server was refused")
    objects = state["objects"]
    try:
        create(json.loads(text)) if verb == "create" else act_on_stored()
    finally:
        with open(os.environ["KUBECTL_STATE"], "w") as file:
            json.dump({"objects": objects, "calls_left": state["calls_left"] - 1}, file)
