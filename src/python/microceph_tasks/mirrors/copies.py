"""Checks the copies of mirrored directories (see directory-copies.ts)."""

import json
from collections.abc import Iterator
from typing import Any

import cephfs

from ..ceph import admin
from .comparison import Comparison
from .destination import Destination, snapshots_of
from .directories import LONGEST_ATTRIBUTE, mounted

# Ceph does not tell a site which directories it receives, so the source lists them in this attribute of the root.
RECEIVED = "user.microceph.mirror.received"


def root_attribute(client: Any, name: str) -> Any:
    try:
        return client.getxattr(b"/", name, LONGEST_ATTRIBUTE)
    except cephfs.NoData:
        return None


def inspect(source: Any, remote: Any, request: dict[str, Any]) -> dict[str, Any]:
    from_ids = request["fromIds"]
    note = json.dumps({"site": request["localName"], "paths": sorted(from_ids)}).encode()
    if root_attribute(remote, RECEIVED) != note:
        remote.setxattr(b"/", RECEIVED, note, 0)
    destinations = {path: Destination(remote, path.encode()) for path in from_ids}
    due = {}
    for path, destination in destinations.items():
        comparison = Comparison(source, destination)
        comparison.note_first_copy()
        if destination.newest >= from_ids[path] and comparison.has_original():
            due[path] = comparison
    seconds = request["seconds"] / max(1, len(due))
    return {
        path: {"heldFor": one.held_for(), "compared": due[path].step(seconds) if path in due else None}
        for path, one in destinations.items()
    }


def repair(source: Any, remote: Any, request: dict[str, Any]) -> bool:
    destination = Destination(remote, request["path"].encode())
    if destination.has_other_snapshots or not destination.hold_if_changed():
        return False
    # A newer snapshot is compared first, because the daemon may begin to copy it at any moment.
    if destination.newest != request["id"] or not destination.has_last_snapshot(source):
        return False
    Comparison(source, destination).renew_marks()
    destination.request_full_comparison()
    destination.discard_newest()
    return True


def prepare(source: Any, remote: Any, request: dict[str, Any]) -> dict[str, Any] | None:
    """Returns what mirroring would destroy. If that is nothing, it releases the holds."""
    destination = Destination(remote, request["path"].encode())
    if request["isMirrored"] and not destination.holds:
        return None
    if destination.has_other_snapshots:
        return {"changed": None}
    if destination.copies and not request["isMirrored"]:
        originals = snapshots_of(source, destination.path)
        if not any(destination.copies.get(info["id"]) == name for name, info in originals.items()):
            return {"changed": None}
    # A paused directory is searched as its guard searches it, so that a large one can resume within the deadline.
    changed = destination.first_change(destination.newest_time() if destination.holds else 0)
    if changed is not None:
        return {"changed": changed if destination.copies else None}
    if destination.holds:
        # The full comparison brings back the files that the owner has moved away.
        destination.request_full_comparison()
        destination.release()
        if destination.has_last_snapshot(source):
            destination.discard_newest()
    return None


def guard(client: Any) -> Iterator[dict[str, Any]]:
    note = root_attribute(client, RECEIVED)
    # Ceph removes its own attribute when the source stops mirroring the file system.
    if note is None or not root_attribute(client, "ceph.mirror.info"):
        return
    received = json.loads(note)
    failures = []
    for path in received["paths"]:
        try:
            destination = Destination(client, path.encode())
            destination.hold_if_changed()
        except cephfs.Error as error:
            # The remaining directories need their protection too.
            failures.append(error)
            continue
        if destination.holds:
            yield {"path": path, "site": received["site"], "file": destination.held_for()}
    if failures:
        raise failures[0]


@admin.with_cluster(client_metadata=admin.LABEL)
def work(cluster: Any, request: dict[str, Any]) -> Any:
    if request["action"] == "guard":
        held = []
        for volume in request["volumes"]:
            with mounted(cluster, volume) as client:
                held += [{"volume": volume, **one} for one in guard(client)]
        return held
    actions: dict[str, Any] = {"inspect": inspect, "repair": repair, "prepare": prepare}
    other_site = admin.connect_foreign(request["remote"])
    with mounted(cluster, request["fs"]) as source, mounted(other_site, request["fs"]) as remote:
        return actions[request["action"]](source, remote, request)
