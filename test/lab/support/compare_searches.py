"""Searches a share's snapshots with and without skipping equal trees, and prints both results as JSON.

usage: compare_searches.py PYTHON_DIRECTORY SHARE_DIRECTORY
"""

import importlib
import json
import os
import sys

import cephfs

sys.path.insert(0, sys.argv[1])
search = importlib.import_module("microceph_tasks.snapshots.search")
root, live = os.path.split(sys.argv[2])


def result(margin: float) -> dict[str, object]:
    client = cephfs.LibCephFS(conffile=os.environ["CEPH_CONF"])
    client.mount(mount_root=root.encode())
    request = {"root": "/", "live": live, "bin": None, "hidden": None, "margin": margin}
    entries = list(search.entries_in_cluster(client, request))
    client.shutdown()
    newest = {path.decode(): copy.snapshot for copy, _, path in reversed(entries) if path.endswith(b".txt")}
    return {"names": len(entries), "versions": sorted(newest.items())}


print(json.dumps([result(10), result(float("inf"))]))
