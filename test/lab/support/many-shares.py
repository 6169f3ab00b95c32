"""Creates the directories of many shares, and prints their paths as JSON.

Only the first are subvolumes with files. As many further subvolumes stand for removed shares.
The JSON on the standard input has values for the monitors' key store.
"""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import cephfs
import rados

count, with_files = map(int, sys.argv[1:])
paths = []
with rados.Rados(conffile=os.environ["CEPH_CONF"]) as cluster:
    client = cephfs.LibCephFS(rados_inst=cluster)
    client.mount(filesystem_name="shares")
    for number in range(count):
        if number >= with_files:
            paths.append(f"/volumes/microceph-shares/s{number}/0a1b")
            client.mkdirs(paths[-1].encode(), 0o755)
            continue
        for verb in ("create", "getpath"):
            place = {"vol_name": "shares", "group_name": "microceph-shares", "sub_name": f"s{number}"}
            _, output, _ = cluster.mgr_command(json.dumps({"prefix": f"fs subvolume {verb}", **place}), b"")
        paths.append(output.decode().strip())
        # The first share stays empty.
        for file in range(20 if number else 0):
            descriptor = client.open(f"{paths[-1]}/{file}".encode(), "w", 0o644)
            client.write(descriptor, os.urandom(100), 0)
            client.close(descriptor)
    for number in range(with_files):
        place["sub_name"] = f"removed{number}"
        cluster.mgr_command(json.dumps({"prefix": "fs subvolume create", **place}), b"")
    client.shutdown()
    with ThreadPoolExecutor(16) as pool:
        for key, value in json.load(sys.stdin).items():
            pool.submit(cluster.mon_command, json.dumps({"prefix": "config-key set", "key": key}), value.encode())
print(json.dumps(paths))
