"""Checks the copies of mirrored directories (see directory-copies.ts)."""

import json
import stat
import time
from collections.abc import Iterator
from typing import Any

import cephfs

from ..ceph import admin
from .destination import Destination, is_directory, snapshots_of, status_of
from .directories import milliseconds, mounted, names_in

# Ceph does not tell a site which directories it receives, so the source lists them in this attribute of the root.
RECEIVED = "user.microceph.mirror.received"
LONGEST_ATTRIBUTE = 65536


def root_attribute(client: Any, name: str) -> Any:
    try:
        return client.getxattr(b"/", name, LONGEST_ATTRIBUTE)
    except cephfs.NoData:
        return None


def entries(sides: list[tuple[Any, bytes]], after: list[bytes], parent: list[bytes]) -> Iterator[Any]:
    """Yields the components of each path that follows `after`, with its status in the original and in the copy."""
    for name in sorted({name for client, path in sides for name in names_in(client, path)}):
        trail = [*parent, name]
        if trail < after[: len(trail)]:
            continue
        inner = [(client, path + b"/" + name) for client, path in sides]
        original, copy = (status_of(client, path) for client, path in inner)
        if trail > after:
            yield trail, original, copy
        if is_directory(original) and is_directory(copy):
            yield from entries(inner, after, trail)


def mirrored_properties(status: Any) -> tuple[Any, ...] | None:
    """None for a missing file, and for a special file, which is never mirrored."""
    kind = status and stat.S_IFMT(status.st_mode)
    if kind == stat.S_IFREG:
        return (kind, status.st_size, status.st_mtime, status.st_mode & 0o777, status.st_uid, status.st_gid)
    if kind == stat.S_IFLNK:
        return (kind, status.st_size)
    return (kind,) if kind == stat.S_IFDIR else None


def compare(source: Any, destination: Destination, after: list[str], seconds: float) -> dict[str, Any]:
    """Compares the newest mirrored snapshot with its original. Latin-1 carries any name through JSON."""
    path, snapshot = destination.path, destination.newest_path()
    at = milliseconds(source, snapshot, "ceph.snap.btime")
    found: dict[str, Any] = {"id": destination.newest, "at": at, "next": None, "stale": None, "foreign": None}
    end = time.monotonic() + seconds
    sides = [(source, snapshot), (destination.client, snapshot)]
    for trail, original, copy in entries(sides, [name.encode("latin-1") for name in after], []):
        expected = mirrored_properties(original)
        if expected != mirrored_properties(copy):
            name = b"/".join([path, *trail]).decode(errors="replace")
            if expected is not None:
                found["stale"] = found["stale"] or name
            if copy is not None and (expected is None or copy.st_mtime > original.st_mtime):
                found["foreign"] = found["foreign"] or name
        if time.monotonic() > end:
            return {**found, "next": [name.decode("latin-1") for name in trail]}
    return found


def has_original(source: Any, destination: Destination) -> bool:
    info = snapshots_of(source, destination.path).get(destination.copies[destination.newest])
    return info is not None and info["id"] == destination.newest


def inspect(source: Any, remote: Any, request: dict[str, Any]) -> dict[str, Any]:
    wanted = request["directories"]
    note = json.dumps({"site": request["localName"], "paths": sorted(wanted)}).encode()
    if root_attribute(remote, RECEIVED) != note:
        remote.setxattr(b"/", RECEIVED, note, 0)
    destinations = {path: Destination(remote, path.encode()) for path in wanted}
    due = [
        path
        for path, one in destinations.items()
        if one.newest >= wanted[path]["fromId"] and has_original(source, one)
    ]
    seconds = request["seconds"] / max(1, len(due))
    return {
        path: {
            "heldFor": one.held_for(),
            "compared": compare(source, one, wanted[path]["after"], seconds) if path in due else None,
        }
        for path, one in destinations.items()
    }


def repair(source: Any, remote: Any, request: dict[str, Any]) -> bool:
    destination = Destination(remote, request["path"].encode())
    if destination.has_other_snapshots or not destination.hold_if_changed():
        return False
    # A newer snapshot is compared first, because the daemon may begin to copy it at any moment.
    if destination.newest != request["id"] or not destination.has_last_snapshot(source):
        return False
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
