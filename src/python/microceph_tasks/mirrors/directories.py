"""Reads mirrored CephFS directories (see directories.ts)."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import cephfs

from ..ceph import admin
from ..shares.files import names_in

LONGEST_ATTRIBUTE = 65536


@contextmanager
def mounted(cluster: Any, name: str) -> Iterator[Any]:
    client = cephfs.LibCephFS(rados_inst=cluster)
    client.mount(filesystem_name=name)
    try:
        yield client
    finally:
        client.shutdown()


def own_snapshots(client: Any, path: bytes) -> list[bytes]:
    """A name with an underscore in front belongs to a parent directory, and cephfs-mirror skips it."""
    return sorted(name for name in names_in(client, path + b"/.snap") if not name.startswith(b"_"))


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


@admin.with_cluster(client_metadata=admin.LABEL)
def work(cluster: Any, request: dict[str, Any]) -> Any:
    with mounted(cluster, request["fs"]) as source:
        return {path: describe(source, path.encode()) for path in request["paths"]}
