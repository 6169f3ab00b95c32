"""Lists, enlarges and deletes RBD images (see image-tasks.ts). Every change addresses its image by the ID."""

import struct
import time
from calendar import timegm
from collections.abc import Iterator
from contextlib import suppress

import rados
import rbd

from ..runner import Refusal, send
from . import admin
from .image_links import Row, Scan, hosts_using, list_images

# The object map has two bits for each object, which are zero if the object does not exist.
OBJECTS_IN_BYTE = bytes(sum(byte >> shift & 3 != 0 for shift in (0, 2, 4, 6)) for byte in range(256))
OBJECT_MAP_HEADER = struct.Struct("<10xQ")


def list_owned(cluster: rados.Rados, pool: str) -> Iterator[tuple[rados.Ioctx, str, Row]]:
    """Leaves out the images that Ceph has moved to the trash for a mirror or a migration."""
    return (image for image in list_images(cluster, pool) if image[2].get("source", "USER") == "USER")


def read_header(context: rados.Ioctx, image_id: str) -> dict[str, int]:
    """Empty for an image that is partly deleted, or in RBD's old format 1."""
    with suppress(rados.ObjectNotFound), rados.ReadOpCtx() as operation:
        values, _ = context.get_omap_vals_by_keys(operation, ("size", "order", "features", "flags", "data_pool_id"))
        context.operate_read_op(operation, f"rbd_header.{image_id}")
        return {key: int.from_bytes(value, "little") for key, value in values}
    return {}


def used_bytes(context: rados.Ioctx, image_id: str, header: dict[str, int]) -> int | None:
    """None without a valid object map, because every object would have to be checked."""
    has_map = header.get("features", 0) & rbd.RBD_FEATURE_OBJECT_MAP
    if not has_map or header.get("flags", 0) & rbd.RBD_FLAG_OBJECT_MAP_INVALID:
        return None
    start, objects = OBJECT_MAP_HEADER.size, -(-header["size"] >> header["order"])
    with suppress(rados.ObjectNotFound, struct.error):
        stored = context.read(f"rbd_object_map.{image_id}", start + (objects + 3) // 4)
        if OBJECT_MAP_HEADER.unpack_from(stored)[0] >= objects:
            counts = stored[start:].translate(OBJECTS_IN_BYTE)
            return min(header["size"], sum(n * counts.count(n) for n in (1, 2, 3, 4)) << header["order"])
    return None


def measure(_cluster: rados.Rados, context: rados.Ioctx, prefix: str, entry: Row) -> list[Row]:
    """Takes two requests. Opening the image with librbd would take more than ten."""
    header = read_header(context, entry["id"])
    row = {"name": prefix + entry["name"], "id": entry["id"], "inTrash": "source" in entry}
    sizes = {"bytes": header.get("size"), "usedBytes": used_bytes(context, entry["id"], header)}
    return [{**row, **sizes, "dataPoolId": header.get("data_pool_id")}]


@admin.with_cluster(rados_osd_op_timeout="10")
def list_all(cluster: rados.Rados, request: Row) -> Row:
    deadline = time.monotonic() + request["seconds"]
    scans = [Scan(cluster, pool, list_owned, measure) for pool in request["pools"]]
    for scan in scans:
        scan.start()
    for scan in scans:
        scan.join(max(0, deadline - time.monotonic()))
    return {
        "images": [row for scan in scans for row in list(scan.rows)],
        "unreadable": [scan.pool for scan in scans if scan.is_alive() or scan.failures],
    }


def find(cluster: rados.Rados, request: Row) -> tuple[rados.Ioctx, str, Row] | None:
    """The image with the request's name, and with its ID if it has one. Only an ID finds an image in the trash."""
    pool = request["name"].split("/")[0]
    if not cluster.pool_exists(pool):
        raise Refusal("NOT_FOUND", f"there is no pool {pool}")
    for context, prefix, entry in list_owned(cluster, pool):
        is_meant = entry["id"] == request["id"] if "id" in request else "source" not in entry
        if is_meant and prefix + entry["name"] == request["name"]:
            return context, prefix, entry
    return None


def require(cluster: rados.Rados, request: Row) -> tuple[rados.Ioctx, str, Row]:
    found = find(cluster, request)
    if found is None:
        raise Refusal("NOT_FOUND", f"the image {request['name']} was deleted or renamed meanwhile")
    return found


def dependents(image: rbd.Image) -> Row:
    mirroring = image.mirror_image_get_info()
    is_mirrored = mirroring["state"] != rbd.RBD_MIRROR_IMAGE_DISABLED
    clones = [(one["pool"], one["pool_namespace"], one["image"]) for one in image.list_descendants()]
    return {
        "snapshots": [one["name"] for one in own_snapshots(image)],
        "clones": ["/".join(filter(None, parts)) for parts in clones],
        "mirror": ("primary" if mirroring["primary"] else "copy") if is_mirrored else None,
        "group": image.group()["name"] or None,
        "isMigrating": bool(image.features() & rbd.RBD_FEATURE_MIGRATING),
        "hosts": hosts_using(image),
    }


def own_snapshots(image: rbd.Image) -> list[Row]:
    return [one for one in image.list_snaps() if one["namespace"] == rbd.RBD_SNAP_NAMESPACE_TYPE_USER]


@admin.with_cluster(rados_osd_op_timeout="10", rbd_cache="false")
def inspect(cluster: rados.Rados, request: Row) -> Row:
    found = find(cluster, request)
    if found is None:
        return {"image": None}
    context, _, entry = found
    if not entry["id"]:
        raise Refusal("USAGE", f"the image {request['name']} has RBD's old format 1, so only `rbd` can change it")
    [row] = measure(cluster, *found)
    if row["inTrash"]:
        end = entry["deferment_end_time"]
        row["isDeferred"] = end > entry["deletion_time"] and timegm(end.utctimetuple()) > time.time()
    if request["withDependents"] and row["bytes"] is not None:
        with rbd.Image(context, image_id=entry["id"], read_only=True) as image:
            row.update(dependents(image))
    return {"image": row}


@admin.with_cluster(rbd_cache="false")
def grow(cluster: rados.Rados, request: Row) -> bool:
    context, _, entry = require(cluster, request)
    with rbd.Image(context, image_id=entry["id"]) as image:
        try:
            image.resize(request["bytes"], allow_shrink=False)
        except rbd.ReadOnlyImage as error:
            mirroring = image.mirror_image_get_info()
            if mirroring["state"] != rbd.RBD_MIRROR_IMAGE_DISABLED and not mirroring["primary"]:
                text = "is a read-only copy of another site's image, so only that site can enlarge it"
                raise Refusal("REPLICATION_CONFLICT", f"the image {request['name']} {text}") from error
            text = "is locked by a client that lets nobody else change it"
            raise Refusal("IMAGE_IN_USE", f"the image {request['name']} {text}") from error
    return True


@admin.with_cluster(rbd_cache="false")
def move_to_trash(cluster: rados.Rados, request: Row) -> bool:
    """Ceph does this only by name, so this step deletes nothing."""
    context, _, entry = require(cluster, request)
    if "source" not in entry:
        try:
            rbd.RBD().trash_move(context, entry["name"])
        except rbd.ImageBusy as error:
            raise Refusal("IMAGE_IN_USE", f"a client has locked the image {request['name']}") from error
    return True


@admin.with_cluster(rbd_cache="false")
def restore_from_trash(cluster: rados.Rados, request: Row) -> bool:
    found = find(cluster, request)
    if found is not None and "source" in found[2]:
        rbd.RBD().trash_restore(found[0], request["id"], found[2]["name"])
    return True


@admin.with_cluster(rbd_cache="false")
def erase(cluster: rados.Rados, request: Row) -> bool:
    """Deletes an image that is in the trash, with its snapshots. Idempotent."""
    found = find(cluster, request)
    if found is None:
        return True
    context, _, entry = found
    if "source" not in entry:
        raise Refusal("CANCELLED", f"somebody has restored the image {request['name']} from Ceph's trash")
    with suppress(rbd.ImageNotFound), rbd.Image(context, image_id=entry["id"]) as image:
        for snapshot in own_snapshots(image):
            if image.is_protected_snap(snapshot["name"]):
                image.unprotect_snap(snapshot["name"])
            image.remove_snap(snapshot["name"])
    shown = 0

    def report(done: int, total: int) -> int:
        nonlocal shown
        percent = 100 * done // max(total, 1)
        if percent > shown:
            shown = percent
            send(progress=percent)
        return 0

    try:
        rbd.RBD().trash_remove(context, entry["id"], on_progress=report)
    except rbd.ImageBusy as error:
        raise Refusal("IMAGE_IN_USE", f"a client has the image {request['name']} open") from error
    return True
