"""Reads the sizes and snapshots of many shares in one session (see readings.ts)."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import answer, send
from .files import child, names_in, status_of

# Each path takes a few round trips to the metadata server, so several are read at once.
READERS = 16
# With `client_dirsize_rbytes`, the size of a directory is the size of all files below it. The test of a pool's
# permissions would block in a full cluster.
with_reading_mount = admin.with_mount(
    client_mount_timeout="10", client_dirsize_rbytes="true", client_check_pool_perm="false", debug_client="0/0"
)


def size_of(client: Any, directory: bytes) -> int | None:
    """None if there is no such directory. A symbolic link is not followed."""
    status = status_of(client, directory)
    return status.st_size if status is not None and stat.S_ISDIR(status.st_mode) else None


def for_each(paths: list[str], read: Callable[[bytes], object]) -> dict[str, object]:
    """Reports each result at once, and leaves out a path that cannot be read, so that no path hides the others."""
    admin.unmount_on_sigterm()
    results = {}

    def read_one(path: str) -> None:
        with suppress(cephfs.Error):
            results[path] = read(os.fsencode(path))
            send(progress={path: results[path]})

    with ThreadPoolExecutor(READERS) as pool:
        list(pool.map(read_one, paths))
    return results


@with_reading_mount
def sizes(client: Any, request: dict[str, Any]) -> object:
    def read(root: bytes) -> object:
        size = size_of(client, root)
        if size is None:
            return None
        result: dict[str, object] = {"usedBytes": size}
        # A copy from another site has no layout.
        with suppress(cephfs.NoData):
            result["pool"] = client.getxattr(root, "ceph.dir.layout.pool").decode()
        if "bin" in request:
            result["binBytes"] = size_of(client, child(root, request["bin"])) or 0
        return result

    return answer(for_each(request["paths"], read))


def file_directories(client: Any, subvolume: bytes) -> list[bytes]:
    """The files of a subvolume are in the directory that a UUID names."""
    return [name for name in names_in(client, subvolume) if re.fullmatch(rb"[0-9a-f-]{36}", name)]


@with_reading_mount
def kept_sizes(client: Any, request: dict[str, Any]) -> object:
    """Any layout with no or several directories of files is left to the manager."""

    def read(subvolume: bytes) -> int | None:
        names = file_directories(client, subvolume)
        return size_of(client, os.path.join(subvolume, names[0])) if len(names) == 1 else None

    return answer(for_each(request["paths"], read))


def own_snapshots(client: Any, subvolume: bytes) -> list[str]:
    """Ceph lists the snapshot of a parent directory as _NAME_INODE."""
    with suppress(cephfs.ObjectNotFound):
        return [os.fsdecode(name) for name in names_in(client, subvolume + b"/.snap") if not name.startswith(b"_")]
    return []


@with_reading_mount
def snapshots(client: Any, request: dict[str, Any]) -> object:
    return answer(for_each(request["paths"], lambda subvolume: own_snapshots(client, subvolume)))
