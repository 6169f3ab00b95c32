"""Creates and finds volumes as ceph-csi does, with a client's key.

Usage: csi-volumes.py CONF USER GROUP create rbd|cephfs CLUSTER_ID POOL_OR_FS TEXT   prints the `csi` field of a volume
       csi-volumes.py CONF USER GROUP read rbd|cephfs CLUSTER_ID HANDLE              prints the text

A handle holds the cluster ID, the ID of the pool or file system, and a UUID. The journal object `csi.volume.UUID` names
the image or subvolume. If that object is missing, ceph-csi assumes the name `csi-vol-UUID`.
"""

import json
import os
import sys
import uuid

import cephfs
import rados
import rbd

conf, user, group, verb, driver, cluster_id, *arguments = sys.argv[1:]
cluster = rados.Rados(conffile=conf, rados_id=user)
cluster.connect()
SIZE = 8 << 20


def send(target, prefix, **fields):
    code, output, message = target(json.dumps({"prefix": prefix, "format": "json", **fields}), b"")
    if code != 0:
        raise OSError(-code, message)
    return output.decode().strip()


def locations():
    """The name and the journal's pool for each ID that a handle can hold."""
    if driver == "rbd":
        return {cluster.pool_lookup(name): (name, name) for name in cluster.list_pools()}
    maps = {one["id"]: one["mdsmap"] for one in json.loads(send(cluster.mon_command, "fs dump"))["filesystems"]}
    return {key: (one["fs_name"], cluster.pool_reverse_lookup(one["metadata_pool"])) for key, one in maps.items()}


def open_journal(pool):
    journal = cluster.open_ioctx(pool)
    journal.set_namespace("" if driver == "rbd" else "csi")
    return journal


def subvolume(command, fs, name, **fields):
    return send(cluster.mgr_command, f"fs subvolume {command}", vol_name=fs, group_name=group, sub_name=name, **fields)


def use(place, name, text=None):
    """Writes the text, if there is one, and returns what the volume holds."""
    if driver == "rbd":
        with cluster.open_ioctx(place) as pool, rbd.Image(pool, name) as image:
            if text:
                image.write(text.encode(), 0)
            return image.read(0, 100).rstrip(b"\0").decode()
    client = cephfs.LibCephFS(conffile=conf, auth_id=user)
    try:
        path = json.loads(subvolume("info", place, name))["path"]
        client.mount(mount_root=path.encode(), filesystem_name=place.encode())
        file = client.open("file", os.O_CREAT | os.O_RDWR, 0o644)
        if text:
            client.write(file, text.encode(), 0)
            client.fsync(file, 0)
        return client.read(file, 0, 100).decode()
    finally:
        client.shutdown()


def create(place, text):
    location, journal_pool = next((key, pool) for key, (name, pool) in locations().items() if name == place)
    identity = str(uuid.uuid4())
    name = f"csi-vol-{identity}"
    with open_journal(journal_pool) as journal, rados.WriteOpCtx() as write:
        journal.set_omap(write, ("csi.imagename",), (name.encode(),))
        journal.operate_write_op(write, f"csi.volume.{identity}")
        if driver == "rbd":
            rbd.RBD().create(journal, name, SIZE, features=rbd.RBD_FEATURE_LAYERING, old_format=False)
            attributes = {"pool": place, "journalPool": place, "imageName": name}
        else:
            subvolume("create", place, name, size=SIZE)
            attributes = {"fsName": place, "subvolumeName": name, "subvolumePath": subvolume("getpath", place, name)}
    use(place, name, text)
    handle = f"0001-{len(cluster_id):04x}-{cluster_id}-{location:016x}-{identity}"
    return json.dumps({"volumeHandle": handle, "volumeAttributes": {"clusterID": cluster_id, **attributes}})


def read(handle):
    if handle[:-53] != f"0001-{len(cluster_id):04x}-{cluster_id}-":
        sys.exit(f"missing configuration for the cluster ID in {handle}")
    place, journal_pool = locations()[int(handle[-53:-37], 16)]
    identity = handle[-36:]
    name = f"csi-vol-{identity}"
    with open_journal(journal_pool) as journal, rados.ReadOpCtx() as operation:
        values, _ = journal.get_omap_vals(operation, "", "", 10)
        try:
            journal.operate_read_op(operation, f"csi.volume.{identity}")
            name = dict(values).get("csi.imagename", name.encode()).decode()
        except rados.ObjectNotFound:
            pass
    return use(place, name)


print({"create": create, "read": read}[verb](*arguments), end="")
