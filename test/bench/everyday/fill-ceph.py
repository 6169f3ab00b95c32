"""Creates the subvolumes, passwords, images and snapshots that the JSON on the standard input describes.

It prints the subvolumes' paths as JSON. One connection does in a minute what the product's commands do in ten.
"""
import json
import os
import sys

import rados
import rbd

request = json.load(sys.stdin)
place = {"vol_name": "shares", "group_name": "microceph-shares"}


def send(command, prefix, **arguments):
    code, output, message = command(json.dumps({"prefix": prefix, **arguments}), b"")
    if code != 0:
        raise OSError(-code, f"{prefix}: {message}")
    return output.decode().strip()


with rados.Rados(conffile=os.environ["CEPH_CONF"]) as cluster:
    owner = {"uid": request["owner"], "gid": request["owner"]}
    paths = []
    for name in request["subvolumes"]:
        send(cluster.mgr_command, "fs subvolume create", sub_name=name, **place, **owner)
        paths.append(send(cluster.mgr_command, "fs subvolume getpath", sub_name=name, **place))
    for number in range(request["snapshots"]):
        send(cluster.mgr_command, "fs subvolume snapshot create", sub_name="files", snap_name=f"s{number}", **place)
    for key, value in request["secrets"].items():
        send(cluster.mon_command, "config-key set", key=key, val=value)
    with cluster.open_ioctx("vms") as pool:
        for image in request["images"]:
            rbd.RBD().create(pool, image["name"], image["bytes"])
print(json.dumps(paths))
