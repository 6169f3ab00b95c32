"""Performs the Ceph operations of ceph-csi with a client's key, and then operations outside the key's scope.

Usage: csi-operations.py CONF USER POOL FS GROUP OTHER_POOL
Prints {"failed": {operation: error}, "permitted": [operation]}. Both are empty if the key is right.
The manager commands have the arguments that ceph-csi sends through go-ceph.
"""

import errno
import json
import os
import sys
import time

import cephfs
import rados
import rbd

conf, user, pool, fs, group, other_pool = sys.argv[1:]
cluster = rados.Rados(conffile=conf, rados_id=user)
cluster.connect()
failed, permitted = {}, []


def allowed(name, operation):
    try:
        return operation()
    except Exception as error:
        failed[name] = str(error)


def refused(name, operation):
    try:
        operation()
        permitted.append(name)
    except Exception as error:
        if abs(getattr(error, "errno", 0) or 0) not in (errno.EPERM, errno.EACCES):
            failed[name] = f"not a refusal: {error}"


def send(target, prefix, **arguments):
    code, output, message = target(json.dumps({"prefix": prefix, "format": "json", **arguments}), b"")
    if code != 0:
        raise OSError(-code, message)
    return output.decode().strip()


def mgr(prefix, **arguments):
    return send(cluster.mgr_command, prefix, **arguments)


def mon(prefix, **arguments):
    return send(cluster.mon_command, prefix, **arguments)


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("the manager did not finish within 120 s")
        time.sleep(0.5)


def journal(pool_name, namespace):
    with cluster.open_ioctx(pool_name) as ioctx, rados.WriteOpCtx() as write, rados.ReadOpCtx() as read:
        ioctx.set_namespace(namespace)
        ioctx.set_omap(write, ("csi.volume.pvc-1",), (b"id",))
        ioctx.operate_write_op(write, "csi.volumes.default")
        values, _ = ioctx.get_omap_vals(read, "", "", 10)
        ioctx.operate_read_op(read, "csi.volumes.default")
        assert dict(values) == {"csi.volume.pvc-1": b"id"}
        ioctx.remove_object("csi.volumes.default")


def block_volumes():
    images = rbd.RBD()
    ioctx = cluster.open_ioctx(pool)
    images.create(ioctx, "csi-vol", 8 << 20, features=rbd.RBD_FEATURE_LAYERING, old_format=False)
    with rbd.Image(ioctx, "csi-vol") as image:
        image.write(b"data", 0)
        image.metadata_set("csi.storage.k8s.io/pvc/name", "claim")
        image.resize(16 << 20)
        list(image.watchers_list())
        image.create_snap("csi-snap")
        images.clone(ioctx, "csi-vol", "csi-snap", ioctx, "csi-clone", clone_format=2)
        image.remove_snap("csi-snap")
    mgr("rbd task add flatten", image_spec=f"{pool}/csi-clone")

    def is_flat():
        with rbd.Image(ioctx, "csi-clone", read_only=True) as clone:
            assert clone.read(0, 4) == b"data"
            return clone.overlap() == 0

    until(is_flat)
    for name in ("csi-clone", "csi-vol"):
        with rbd.Image(ioctx, name) as image:
            image_id = image.id()
        images.trash_move(ioctx, name, 0)
        mgr("rbd task add trash remove", image_id_spec=f"{pool}/{image_id}")
    until(lambda: not list(images.trash_list(ioctx)))


def write_file(root, name):
    client = cephfs.LibCephFS(conffile=conf, auth_id=user)
    try:
        client.mount(mount_root=root.encode(), filesystem_name=fs.encode())
        file = client.open(name, os.O_CREAT | os.O_WRONLY, 0o644)
        client.write(file, b"data", 0)
        client.fsync(file, 0)
        client.close(file)
    finally:
        client.shutdown()


def subvolume(verb, **arguments):
    scope = {"vol_name": fs, "group_name": group, "sub_name": "csi-vol"}
    return allowed(verb, lambda: mgr(f"fs subvolume {verb}", **{**scope, **arguments}))


def clone_is_complete():
    status = mgr("fs clone status", vol_name=fs, group_name=group, clone_name="csi-clone")
    return json.loads(status)["status"]["state"] == "complete"


allowed("fsid", cluster.get_fsid)
allowed("RBD journal", lambda: journal(pool, ""))
allowed("RBD volumes", block_volumes)

allowed("fs dump", lambda: mon("fs dump"))
metadata_pool = next(one["metadata_pool"] for one in json.loads(mon("fs ls")) if one["name"] == fs)
allowed("CephFS journal", lambda: journal(metadata_pool, "csi"))
subvolume("create", size=1 << 30, namespace_isolated=False)
path = subvolume("getpath")
allowed("mount and write", lambda: write_file(path, "file"))
subvolume("info")
subvolume("resize", new_size=str(2 << 30), no_shrink=True)
subvolume("metadata set", key_name="claim", value="one")
subvolume("metadata rm", key_name="claim")
subvolume("snapshot create", snap_name="csi-snap")
subvolume("snapshot info", snap_name="csi-snap")
subvolume("snapshot metadata set", snap_name="csi-snap", key_name="claim", value="one")
subvolume("snapshot metadata rm", snap_name="csi-snap", key_name="claim")
subvolume("snapshot clone", snap_name="csi-snap", target_sub_name="csi-clone", target_group_name=group)
allowed("clone status", lambda: until(clone_is_complete))

volume = {"vol_name": fs, "group_name": group, "sub_name": "csi-vol"}
for name, operation in {
    "an object in another pool": lambda: journal(other_pool, ""),
    "a task in another pool": lambda: mgr("rbd task add remove", image_spec=f"{other_pool}/laptop"),
    "the file system's own metadata": lambda: journal(metadata_pool, ""),
    "the root of the file system": lambda: write_file("/", "file"),
    "a subvolume in the default group": lambda: mgr("fs subvolume create", vol_name=fs, sub_name="other"),
    "a subvolume in another group": lambda: mgr("fs subvolume create", **{**volume, "group_name": "media"}),
    "a clone into another group": lambda: mgr(
        "fs subvolume snapshot clone", **volume, snap_name="csi-snap", target_sub_name="x", target_group_name="media"
    ),
    "a key for a subvolume": lambda: mgr("fs subvolume authorize", **volume, auth_id="other"),
    "a new group": lambda: mgr("fs subvolumegroup create", vol_name=fs, group_name="other"),
    "the list of keys": lambda: mon("auth ls"),
    "the cluster's secrets": lambda: mon("config-key dump"),
    "a new pool": lambda: mon("osd pool create", pool="other"),
}.items():
    refused(name, operation)

subvolume("snapshot rm", snap_name="csi-snap", force=True)
subvolume("rm", retain_snapshots=True)
subvolume("rm", sub_name="csi-clone")
print(json.dumps({"failed": failed, "permitted": permitted}))
