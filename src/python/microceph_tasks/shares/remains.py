"""Finds the files of deleted shares that a client of the whole file system can still read."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

import cephfs

from ..ceph import admin
from .files import names_in

TRASH = b"/volumes/_deleting"


def names_if_present(client: Any, path: bytes) -> list[bytes]:
    with suppress(cephfs.ObjectNotFound):
        return names_in(client, path)
    return []


def has_entries(client: Any, path: bytes) -> bool:
    return bool(names_if_present(client, path))


def snapshots_with_entries(client: Any, path: bytes) -> list[bytes]:
    """A directory also lists the snapshots of its ancestors, as `_NAME_INODE`."""
    snapshots = path + b"/.snap"
    return [name for name in names_if_present(client, snapshots) if has_entries(client, snapshots + b"/" + name)]


@admin.with_mount(client_snapdir=".snap")
def find_remains(client: Any, request: dict[str, Any]) -> dict[str, bool]:
    # The trash is read before the snapshots, because a snapshot can capture files until they are purged.
    in_trash = has_entries(client, TRASH) or bool(snapshots_with_entries(client, TRASH))
    return {"inTrash": in_trash, "inSnapshots": bool(snapshots_with_entries(client, request["shares"].encode()))}
