"""Measures or empties the recycle bin of a share, whose directory is the root of the mount (see recycle-bins.ts)."""

from __future__ import annotations

import math
import os
import stat
import time
from contextlib import suppress
from typing import Any, NoReturn

import admin_mount
import cephfs
from share_files import child, names_in, status_of

ARRIVAL = "trusted.microceph.recycled"


def arrival_of(client: Any, directory: bytes, parent: int) -> float:
    """When a directory was first seen at this place. If a user moves it into the bin, its files keep their times."""
    with suppress(cephfs.NoData):
        place, seconds = map(int, client.lgetxattr(directory, ARRIVAL).split())
        if place == parent:
            return seconds
    now = int(time.time())
    with suppress(cephfs.NoSpace):
        client.lsetxattr(directory, ARRIVAL, f"{parent} {now}".encode(), 0)
    return now


def expire(client: Any, directory: bytes, before: float, arrived: float = 0) -> int:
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
                since = arrived if before == math.inf else max(arrived, arrival_of(client, path, number))
                remaining += expire(client, path, before, since)
                if max(since, status.st_mtime.timestamp()) < before:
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
    return str(expire(client, path, math.inf if request["action"] == "empty" else time.time() - request["seconds"]))


def main() -> NoReturn:
    admin_mount.run(run_on_bin)
