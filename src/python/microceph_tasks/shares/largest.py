"""Finds what takes the space in a share, whose directory is the root of the mount (see space.ts).

Ceph knows the size of all files below each directory, so only a few large directories are listed.
"""

from __future__ import annotations

import heapq
import os
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import Refusal, answer
from .files import child, entries_in, names_in, status_of
from .usage import size_of, with_reading_mount

SECONDS = 10
TOP_ENTRIES, INNER_ENTRIES = 20, 5
# A directory with this fraction of the bytes is opened, and its entries with the second fraction are shown.
OPENED_FRACTION, SHOWN_FRACTION = 0.1, 0.02
MOST_OPENED = 30
# A directory with more entries is listed only on request.
MOST_ENTRIES = 2000


@dataclass(order=True)
class Entry:
    size: int
    path: bytes
    is_directory: bool
    children: list[Entry] = field(default_factory=list)


def read_directory(client: Any, directory: bytes, end: float) -> tuple[list[Entry], bool]:
    """The entries that take space, and whether the time has sufficed for all."""
    found: list[Entry] = []
    for entry in entries_in(client, directory):
        if time.monotonic() > end:
            return found, False
        path = os.path.join(directory, entry.d_name)
        if (status := status_of(client, path)) and status.st_size:
            found.append(Entry(status.st_size, path, stat.S_ISDIR(status.st_mode)))
    return found, True


def open_large(client: Any, entries: list[Entry], total: int, end: float) -> None:
    def large(some: list[Entry]) -> list[Entry]:
        return [one for one in some if one.is_directory and one.size >= OPENED_FRACTION * total]

    waiting = large(entries)
    for _ in range(MOST_OPENED):
        if not waiting:
            return
        waiting.sort()
        directory = waiting.pop()
        # Clients can move and delete anything at any moment.
        with suppress(cephfs.ObjectNotFound, cephfs.NoData):
            if int(client.getxattr(directory.path, "ceph.dir.entries")) > MOST_ENTRIES:
                continue
            inner, is_complete = read_directory(client, directory.path, end)
            if not is_complete:
                return
            shown = heapq.nlargest(INNER_ENTRIES, inner)
            directory.children = [one for one in shown if one.size >= SHOWN_FRACTION * total]
            waiting += large(directory.children)


def rows(entries: list[Entry], depth: int = 0) -> Iterator[object]:
    for one in entries:
        path = one.path[1:].decode(errors="replace")
        yield {"path": path, "depth": depth, "bytes": one.size, "is_folder": one.is_directory}
        yield from rows(one.children, depth + 1)


@with_reading_mount
def find(client: Any, request: dict[str, Any]) -> object:
    admin.unmount_on_sigterm()
    top, total = child(b"/", request["path"]), None
    with suppress(cephfs.NotDirectory):
        total = size_of(client, top)
    if total is None:
        raise Refusal("NOT_FOUND", "no such folder")
    end = time.monotonic() + SECONDS
    entries, is_complete = read_directory(client, top, end)
    # A directory's recursive size follows the sizes of its entries only after some seconds.
    total = max(total, sum(one.size for one in entries))
    largest = heapq.nlargest(TOP_ENTRIES, entries)
    open_large(client, largest, total, end)
    usage = {
        "used_bytes": max(size_of(client, b"/") or 0, total),
        "bytes": total,
        "entries": list(rows(largest)),
        "other_bytes": sum(one.size for one in entries) - sum(one.size for one in largest),
        "complete": is_complete,
        "recycle_bin_bytes": size_of(client, child(b"/", request["bin"])) or 0,
        "snapshots": len(names_in(client, b"/.snap")),
    }
    return answer(usage)
