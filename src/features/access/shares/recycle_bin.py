"""Measures or empties the recycle bin of a share, whose directory is the root of the mount (see recycle-bins.ts)."""

from __future__ import annotations

import os
import stat
import time
from contextlib import suppress
from typing import Any, NoReturn

import admin_mount
import cephfs
from share_files import child, names_in, status_of

ARRIVAL = "trusted.microceph.recycled"
# Writing the record changes the directory too, and the times are cut to whole seconds.
TOLERANCE_SECONDS = 2


def arrival_of(client: Any, directory: bytes, parent: int, is_emptied: bool) -> float:
    """When a directory was first seen at this place. If a user moves it into the bin, its files keep their times."""
    status = client.lstat(directory)
    place, recorded = None, 0
    with suppress(cephfs.NoData):
        place, recorded = map(int, client.lgetxattr(directory, ARRIVAL).split())
    # A move sets only the change time. It reveals a directory that has left the bin and returned with its old record.
    changed: float = status.st_ctime.timestamp()
    was_moved = changed > max(recorded, status.st_mtime.timestamp()) + TOLERANCE_SECONDS
    if is_emptied:
        return changed if was_moved else 0
    if place == parent and not was_moved:
        return recorded
    now = int(time.time())
    with suppress(cephfs.NoSpace):
        client.lsetxattr(directory, ARRIVAL, f"{parent} {now}".encode(), 0)
    return now


def expire(client: Any, directory: bytes, before: float, is_emptied: bool, arrived: float = 0) -> int:
    """Deletes what has entered a directory before a time, and returns the size of the rest.

    The move into the bin has set a file's change time. Clients may restore or delete files meanwhile.
    """
    remaining = 0
    number = client.lstat(directory).st_ino
    for name in names_in(client, directory):
        path = os.path.join(directory, name)
        with suppress(cephfs.ObjectNotFound, cephfs.ObjectNotEmpty):
            status = client.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                since = max(arrived, arrival_of(client, path, number, is_emptied))
                remaining += expire(client, path, before, is_emptied, since)
                if since < before and (is_emptied or status.st_mtime.timestamp() < before):
                    client.rmdir(path)
            elif max(arrived, status.st_ctime.timestamp()) < before:
                client.unlink(path)
            else:
                remaining += status.st_size
    return remaining


def run_on_bin(client: Any, request: dict[str, Any]) -> str:
    path = child(b"/", request["bin"])
    status = status_of(client, path)
    # An NFS client could replace the bin with a symbolic link to other files.
    if status is None or not stat.S_ISDIR(status.st_mode):
        return "0"
    if request["action"] == "measure":
        return client.getxattr(path, "ceph.dir.rbytes").decode()
    return str(expire(client, path, request["before"], request["action"] == "empty"))


def main() -> NoReturn:
    admin_mount.run(run_on_bin)
