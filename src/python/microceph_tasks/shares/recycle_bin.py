"""Measures and empties the recycle bins of shares (see recycle-bins.ts)."""

from __future__ import annotations

import os
import random
import stat
import time
from contextlib import suppress
from datetime import datetime
from typing import Any, NamedTuple

import cephfs

from ..ceph import admin
from ..runner import send
from .files import child, names_in, status_of
from .usage import for_each, size_of, with_reading_mount

# On each directory in the bin: the inode of its parent, and when it was first seen there.
ARRIVAL = "trusted.microceph.recycled"
# On each file with a future date: its change counter, and when it was first seen with that counter.
FILE_ARRIVAL = "trusted.microceph.arrived"
# On each directory in the bin: when an expiry last saw it. On the bin itself: when the last complete expiry began.
LAST_EXPIRY = "trusted.microceph.expired"
# Writing the record changes the directory too, and the times are cut to whole seconds.
TOLERANCE_SECONDS = 2
# No further expiry begins after this time, because the owner may have changed the setting of a bin meanwhile.
ROUND_SECONDS = 60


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


def is_future(moment: datetime) -> bool:
    return moment.timestamp() > time.time() + TOLERANCE_SECONDS


def arrival_of_future_file(client: Any, path: bytes, parent_changed: datetime, sweep: Sweep) -> float:
    """Ceph reports a future date as the change time too. A move advances the file's counter, and changes its parent."""
    counter: int = client.statx(path, cephfs.CEPH_STATX_VERSION, cephfs.AT_SYMLINK_NOFOLLOW)["version"]
    recorded_counter, arrived = read_record(client, path, FILE_ARRIVAL, 2)
    if arrived > 0 and recorded_counter == counter:
        return arrived
    if sweep.is_emptied:
        return 0 if is_future(parent_changed) else parent_changed.timestamp()
    now = int(time.time())
    # Writing the record advances the counter too.
    write_record(client, path, FILE_ARRIVAL, counter + 1, now)
    return now


def expire(client: Any, directory: bytes, sweep: Sweep, arrived: float = 0) -> int:
    """Deletes what has entered a directory before a time, and returns the size of the rest.

    The move into the bin has set a file's change time. Clients may restore or delete files meanwhile.
    """
    remaining = 0
    names = names_in(client, directory)
    parent = client.lstat(directory)
    for name in names:
        path = os.path.join(directory, name)
        with suppress(cephfs.ObjectNotFound, cephfs.ObjectNotEmpty):
            status = client.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                since = max(arrived, arrival_of(client, path, parent.st_ino, sweep))
                remaining += expire(client, path, sweep, since)
                is_quiet = status.st_mtime.timestamp() < sweep.before or is_future(status.st_mtime)
                if since < sweep.before and (sweep.is_emptied or is_quiet):
                    client.rmdir(path)
                continue
            changed = status.st_ctime.timestamp()
            if is_future(status.st_ctime):
                changed = arrival_of_future_file(client, path, parent.st_mtime, sweep)
            if max(arrived, changed) < sweep.before:
                client.unlink(path)
            else:
                remaining += status.st_size
    return remaining


@admin.with_mount(writes=True)
def run_on_bin(client: Any, request: dict[str, Any]) -> int | None:
    """Returns the size of what is left, or None if the bin was to be emptied and had no entries.

    The share's directory is the root of the mount, so nothing else can be deleted.
    """
    is_emptied = request["action"] == "empty"
    path = child(b"/", request["bin"])
    status = status_of(client, path)
    # An NFS client could replace the bin with a symbolic link to other files.
    if status is None or not stat.S_ISDIR(status.st_mode):
        return None if is_emptied else 0
    if is_emptied and not names_in(client, path):
        return None
    began = int(time.time())
    [last_expiry] = read_record(client, path, LAST_EXPIRY, 1)
    sweep = Sweep(request["before"], is_emptied, last_expiry)
    remaining = expire(client, path, sweep)
    if not sweep.is_emptied:
        write_record(client, path, LAST_EXPIRY, began)
    return remaining


@with_reading_mount
def measure(client: Any, request: dict[str, Any]) -> dict[str, object]:
    return for_each(request["roots"], lambda root: size_of(client, child(root, request["bin"])))


def tend(request: dict[str, Any]) -> object:
    """Measures the bins of a file system, and then expires those in `before`. Each size is reported at once."""
    end = time.monotonic() + ROUND_SECONDS
    sizes: Any = measure(request)
    send(progress={root: size or 0 for root, size in sizes.items()})
    failures = {root: "the bin could not be read" for root in request["roots"] if root not in sizes}
    due = [root for root in request["before"] if sizes.get(root) is not None]
    # A bin that always hangs must not always keep the same others waiting.
    random.shuffle(due)
    while due and time.monotonic() < end:
        root = due.pop()
        try:
            expiry = {**request, "root": root, "action": "expire", "before": request["before"][root]}
            send(progress={root: run_on_bin(expiry)})
        except Exception as error:
            failures[root] = str(error)
    return {"postponed": due, "failures": failures}
