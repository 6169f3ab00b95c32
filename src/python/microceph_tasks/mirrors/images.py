"""Reads how pools and their images are mirrored (see survey.ts). `rbd` would need several processes for each image."""

import calendar
import re
import struct
from typing import Any

import rbd

from ..ceph import admin

POOL_MODES = {rbd.RBD_MIRROR_MODE_IMAGE: "image", rbd.RBD_MIRROR_MODE_POOL: "pool"}
IMAGE_STATES = {rbd.RBD_MIRROR_IMAGE_ENABLED: "enabled", rbd.RBD_MIRROR_IMAGE_DISABLED: "disabled"}
REPLAY_STATES = {
    rbd.MIRROR_IMAGE_STATUS_STATE_ERROR: "error",
    rbd.MIRROR_IMAGE_STATUS_STATE_SYNCING: "syncing",
    rbd.MIRROR_IMAGE_STATUS_STATE_STARTING_REPLAY: "starting_replay",
    rbd.MIRROR_IMAGE_STATUS_STATE_REPLAYING: "replaying",
    rbd.MIRROR_IMAGE_STATUS_STATE_STOPPED: "stopped",
}
# Linux numbers its watches from CEPH_LINGER_ID_START (include/linux/ceph/osd_client.h). Ceph's library uses addresses.
FIRST_KERNEL_COOKIE = 0xFFFF000000000000
PREFIX = "microceph.mirror."


def notes_in(metadata: Any) -> dict[str, str]:
    return {key.removeprefix(PREFIX): value for key, value in metadata if key.startswith(PREFIX)}


def report_of(status: dict[str, Any]) -> dict[str, Any]:
    return {
        "isUp": bool(status["up"]),
        "state": REPLAY_STATES.get(status["state"], "unknown"),
        "description": status["description"],
        "at": calendar.timegm(status["last_update"].utctimetuple()) * 1000,
    }


def mirroring_of(image: Any) -> dict[str, Any] | None:
    info = image.mirror_image_get_info()
    state = IMAGE_STATES.get(info["state"], "changing")
    if state == "disabled":
        return None
    status = image.mirror_image_get_status() if state == "enabled" else None
    return {
        "isEnabled": state == "enabled",
        "type": "snapshot" if image.mirror_image_get_mode() == rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT else "journal",
        "isPrimary": bool(info["primary"]),
        "globalId": info["global_id"],
        "local": report_of(status) if status and "state" in status else None,
        "remotes": {one["mirror_uuid"]: report_of(one) for one in status["remote_statuses"]} if status else {},
    }


def parent_of(image: Any) -> str | None:
    try:
        parent = image.get_parent_image_spec()
    except rbd.ImageNotFound:
        return None
    return "/".join(part for part in (parent["pool_name"], parent["pool_namespace"], parent["image_name"]) if part)


def kernel_clients(image: Any) -> list[str]:
    watchers = [one for one in image.watchers_list() if one["cookie"] >= FIRST_KERNEL_COOKIE]
    return sorted({re.sub(r"^v\d:|:\d+/\d+$", "", one["addr"]) for one in watchers})


def describe(cluster: Any, ioctx: Any, name: str) -> dict[str, Any]:
    # An image that is opened read-only gets no watcher, so the survey never makes it look used.
    with rbd.Image(ioctx, name, read_only=True) as image:
        data_pool = image.data_pool_id()
        return {
            "id": image.id(),
            "fsid": cluster.get_fsid(),
            "hasJournal": bool(image.features() & rbd.RBD_FEATURE_JOURNALING),
            "hasLock": bool(image.features() & rbd.RBD_FEATURE_EXCLUSIVE_LOCK),
            "parent": parent_of(image),
            "dataPool": None if data_pool == ioctx.get_pool_id() else cluster.pool_reverse_lookup(data_pool),
            "kernelClients": kernel_clients(image),
            "notes": notes_in(image.metadata_list()),
            "mirroring": mirroring_of(image),
        }


def survey_pool(cluster: Any, ioctx: Any, pool: str) -> dict[str, Any]:
    library = rbd.RBD()
    mode = POOL_MODES.get(library.mirror_mode_get(ioctx))
    found: dict[str, Any] = {
        "pool": pool,
        "mode": mode,
        "notes": notes_in(library.pool_metadata_list(ioctx)),
        "peers": [
            {"site": peer["site_name"], "mirrorUuid": peer["mirror_uuid"]}
            for peer in (library.mirror_peer_list(ioctx) if mode else [])
        ],
        "namespaces": {},
        "images": [],
        "unreadable": [],
    }
    for namespace in ["", *library.namespace_list(ioctx)]:
        ioctx.set_namespace(namespace)
        if namespace:
            found["namespaces"][namespace] = POOL_MODES.get(library.mirror_mode_get(ioctx))
        for name in library.list(ioctx):
            image = f"{namespace}/{name}" if namespace else name
            try:
                found["images"].append({"pool": pool, "image": image, **describe(cluster, ioctx, name)})
            except rbd.Error as error:
                # The image may also be in the middle of its creation or removal.
                found["unreadable"].append({"image": image, "error": str(error)})
    return found


@admin.with_cluster()
def survey(cluster: Any, request: dict[str, Any]) -> list[dict[str, Any]]:
    pools = []
    for pool in request["pools"]:
        with cluster.open_ioctx(pool) as ioctx:
            if pool == request.get("evenUnmirrored") or rbd.RBD().mirror_mode_get(ioctx) in POOL_MODES:
                pools.append(survey_pool(cluster, ioctx, pool))
    return pools


@admin.with_cluster()
def note(cluster: Any, request: dict[str, Any]) -> None:
    library = rbd.RBD()
    site = admin.connect_foreign(request["remote"]) if "remote" in request else cluster
    with site.open_ioctx(request["pool"]) as ioctx:
        for key, value in request["notes"].items():
            library.pool_metadata_set(ioctx, PREFIX + key, value)
        for key in notes_in(library.pool_metadata_list(ioctx)).keys() - request["notes"].keys():
            library.pool_metadata_remove(ioctx, PREFIX + key)


@admin.with_cluster()
def restart_rollback(cluster: Any, request: dict[str, Any]) -> None:
    """Makes the next forced promotion repeat the rollback of an interrupted one.

    Before it rolls a partly copied snapshot back, Ceph adds an "orphan" snapshot, which counts as complete. A second
    attempt would therefore skip the rollback. No command can change a copy's snapshots, so this calls the OSD's method.
    """
    namespace, _, name = request["image"].rpartition("/")
    with cluster.open_ioctx(request["pool"]) as ioctx:
        ioctx.set_namespace(namespace)
        with rbd.Image(ioctx, name, read_only=True) as image:
            header = f"rbd_header.{image.id()}"
            snapshots = {one["id"]: one["mirror"] for one in image.list_snaps() if "mirror" in one}
        orphans = []
        for number, snapshot in sorted(snapshots.items(), reverse=True):
            if snapshot["state"] != rbd.RBD_SNAP_MIRROR_STATE_NON_PRIMARY or snapshot["primary_mirror_uuid"]:
                break
            orphans.append(number)
        if not orphans or snapshot["complete"]:
            return
        for number in orphans:
            # The mirror daemon would delete an incomplete snapshot of which no object has been copied.
            is_complete, copied_objects = False, 1
            arguments = struct.pack("<Q?Q", number, is_complete, copied_objects)
            ioctx.execute(header, "rbd", "mirror_image_snapshot_set_copy_progress", arguments)
