"""Measures or empties the recycle bin of a share, whose directory is the root of the mount (see recycle-bins.ts)."""

from __future__ import annotations

import os
import stat
import time
from contextlib import suppress
from typing import Any, NamedTuple

import cephfs

from ..ceph import admin
from .files import child, names_in, status_of

# On each directory in the bin: the inode of its parent, and when it was first seen there.
ARRIVAL = "trusted.microceph.recycled"
# On each directory in the bin: when an expiry last saw it. On the bin itself: when the last complete expiry began.
LAST_EXPIRY = "trusted.microceph.expired"
# Writing the record changes the directory too, and the times are cut to whole seconds.
TOLERANCE_SECONDS = 2


class Sweep(NamedTuple):
    """One pass over the bin, which deletes what has arrived before a time."""

    before: float
    is_emptied: bool
    last_expiry: int


def read_record(client: Any, path: bytes, name: str, length: int) -> list[int]:
    """Returns the numbers in an attribute, or zeros if the attribute is missing."""
    with suppress(cephfs.NoData):
        return [int(word) for word in client.lgetxattr(path, name).split()]
    return [0] * length


def write_record(client: Any, path: bytes, name: str, *numbers: int) -> None:
    with suppress(cephfs.NoSpace):
        client.lsetxattr(path, name, " ".join(map(str, numbers)).encode(), 0)


def arrival_of(client: Any, directory: bytes, parent: int, sweep: Sweep) -> float:
    """When a directory was first seen at this place. If a user moves it into the bin, its files keep their times."""
    status = client.lstat(directory)
    place, arrived = read_record(client, directory, ARRIVAL, 2)
    seen = max(arrived, *read_record(client, directory, LAST_EXPIRY, 1))
    # A directory can leave the bin and return with its old record. A move sets only the change time, but a later
    # change of the directory's entries hides that. The directory has also been away if the last expiry missed it.
    changed: float = status.st_ctime.timestamp()
    was_moved = changed > max(seen, status.st_mtime.timestamp()) + TOLERANCE_SECONDS
    if sweep.is_emptied:
        return changed if was_moved else 0
    now = int(time.time())
    if place != parent or was_moved or seen < sweep.last_expiry:
        arrived = now
        write_record(client, directory, ARRIVAL, parent, arrived)
    write_record(client, directory, LAST_EXPIRY, now)
    return arrived


def expire(client: Any, directory: bytes, sweep: Sweep, arrived: float = 0) -> int:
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
                since = max(arrived, arrival_of(client, path, number, sweep))
                remaining += expire(client, path, sweep, since)
                if since < sweep.before and (sweep.is_emptied or status.st_mtime.timestamp() < sweep.before):
                    client.rmdir(path)
            elif max(arrived, status.st_ctime.timestamp()) < sweep.before:
                client.unlink(path)
            else:
                remaining += status.st_size
    return remaining


@admin.with_mount()
def run_on_bin(client: Any, request: dict[str, Any]) -> int:
    path = child(b"/", request["bin"])
    status = status_of(client, path)
    # An NFS client could replace the bin with a symbolic link to other files.
    if status is None or not stat.S_ISDIR(status.st_mode):
        return 0
    if request["action"] == "measure":
        return int(client.getxattr(path, "ceph.dir.rbytes"))
    began = int(time.time())
    [last_expiry] = read_record(client, path, LAST_EXPIRY, 1)
    sweep = Sweep(request["before"], request["action"] == "empty", last_expiry)
    remaining = expire(client, path, sweep)
    if not sweep.is_emptied:
        write_record(client, path, LAST_EXPIRY, began)
    return remaining
