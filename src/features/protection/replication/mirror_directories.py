"""Reads mirrored CephFS directories, at this site and at the other one (see directories.ts)."""

import stat
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NoReturn

import cephfs
import python_task


@contextmanager
def mounted(cluster: Any, name: str) -> Iterator[Any]:
    client = cephfs.LibCephFS(rados_inst=cluster)
    client.mount(filesystem_name=name)
    try:
        yield client
    finally:
        client.shutdown()


def names_in(client: Any, path: bytes) -> list[bytes]:
    with client.opendir(path) as directory:
        names = [entry.d_name for entry in iter(lambda: client.readdir(directory), None)]
    return sorted(set(names) - {b".", b".."})


def own_snapshots(client: Any, path: bytes) -> list[bytes]:
    """A name with an underscore in front belongs to a parent directory, and cephfs-mirror skips it."""
    return [name for name in names_in(client, path + b"/.snap") if not name.startswith(b"_")]


def milliseconds(client: Any, path: bytes, attribute: str) -> int:
    return int(float(client.getxattr(path, attribute)) * 1000)


def describe(client: Any, path: bytes) -> dict[str, Any] | None:
    try:
        changed = milliseconds(client, path, "ceph.dir.rctime")
        names = own_snapshots(client, path)
    except (cephfs.ObjectNotFound, cephfs.NoData, cephfs.NotDirectory):
        return None
    snapshots = []
    for name in names:
        try:
            at = milliseconds(client, path + b"/.snap/" + name, "ceph.snap.btime")
        except cephfs.ObjectNotFound:
            continue
        snapshots.append({"name": name.decode(errors="replace"), "at": at})
    return {"changedAt": changed, "snapshots": sorted(snapshots, key=lambda one: one["at"])}


def has_files(client: Any, path: bytes) -> bool:
    if not stat.S_ISDIR(client.lstat(path).st_mode):
        return True
    return any(has_files(client, path + b"/" + name) for name in names_in(client, path))


def has_changes(client: Any, path: bytes, snapshot: bytes) -> bool:
    """Whether anything in `path` was added or written since `snapshot`, which is the same path in a snapshot."""
    current = client.lstat(path)
    try:
        earlier = client.lstat(snapshot)
    except (cephfs.ObjectNotFound, cephfs.NotDirectory):
        return True
    if not stat.S_ISDIR(current.st_mode):
        return any(getattr(current, key) != getattr(earlier, key) for key in ("st_ino", "st_size", "st_mtime"))
    return any(has_changes(client, path + b"/" + name, snapshot + b"/" + name) for name in names_in(client, path))


def destination_of(source: Any, destination: Any, path: bytes) -> str:
    try:
        if not stat.S_ISDIR(destination.lstat(path).st_mode):
            return "other"
    except cephfs.ObjectNotFound:
        return "empty"
    copies = own_snapshots(destination, path)
    if not copies:
        return "other" if has_files(destination, path) else "empty"
    # cephfs-mirror stores the ID of the source's snapshot in each copy.
    by_id = {
        int(destination.snap_info(path + b"/.snap/" + name)["metadata"].get("primary_snap_id", 0)): name
        for name in copies
    }
    originals = own_snapshots(source, path) if describe(source, path) else []
    is_related = any(by_id.get(source.snap_info(path + b"/.snap/" + name)["id"]) == name for name in originals)
    if 0 in by_id or not is_related:
        return "other"
    return "changed" if has_changes(destination, path, path + b"/.snap/" + by_id[max(by_id)]) else "copy"


def work(cluster: Any, request: dict[str, Any]) -> Any:
    with mounted(cluster, request["fs"]) as source:
        if "remote" not in request:
            return {path: describe(source, path.encode()) for path in request["paths"]}
        with mounted(python_task.connect_foreign(request["remote"]), request["fs"]) as destination:
            return destination_of(source, destination, request["path"].encode())


def main() -> NoReturn:
    python_task.run(work)
