"""Finds files by a part of their name, in a recycle bin, in snapshots and in a backup (see search-job.ts)."""

from __future__ import annotations

import os
import re
import signal
import stat
import sys
import time
import unicodedata
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

import cephfs

from ..backup.many_snapshots import Damage, End, listing
from ..backup.stored import Node, listed_name, nodes
from ..backup.streams import report
from ..ceph import admin
from ..runner import Request
from ..shares.files import child, entries_in, status_of
from ..shares.previous_versions import snapshot_times
from ..shares.usage import file_directories
from ..timestamps import seconds_of
from .names import FORK_PREFIX, FROM_PRIVATE, TEMPORARY_PREFIX

# Unicode does not decompose these letters. search.test.ts checks that the page's lists follow the same rule.
PLAIN_LETTERS = str.maketrans({**dict(zip("łøđðħıŧ", "loddhit", strict=True)), "æ": "ae", "œ": "oe", "þ": "th"})


def folded(text: str) -> str:
    """Equal for texts that differ only in case, in accents, or in the characters that SMB clients replace."""
    if text.isascii():
        return text.lower()
    decomposed = unicodedata.normalize("NFKD", text.translate(FROM_PRIVATE)).casefold()
    return "".join(one for one in decomposed if unicodedata.category(one)[0] != "M").translate(PLAIN_LETTERS)


class Search:
    """A path matches if it contains every word of the text, and its last name contains at least one."""

    def __init__(self, request: Request) -> None:
        self._words = re.findall(r"[^\s*/\\]+", folded(request["text"]))
        self._limit: int = request["limit"]
        self._count, self._reported_at = 0, time.monotonic()
        self.versions: dict[tuple[str, int | None, int], dict[str, object]] = {}

    def matches(self, path: str) -> bool:
        self._count += 1
        if time.monotonic() - self._reported_at >= 1:
            self._reported_at = time.monotonic()
            report("status", names=self._count)
        name = folded(path.rpartition("/")[2])
        if not any(word in name for word in self._words) or name.startswith(FORK_PREFIX):
            return False
        return all(word in folded(path) for word in self._words)

    def add(self, path: str, size: int | None, seconds: float, **place: object) -> bool:
        """Keeps the first place of each version. A directory has no size. Returns False once the limit is reached."""
        version = dict(path=listed_name(path), bytes=size, seconds=int(seconds), **place)
        self.versions.setdefault((path, size, int(seconds)), version)
        return len(self.versions) < self._limit

    def add_node(self, node: Node) -> bool:
        """Like `add`, for a node of restic that may not match. A snapshot's top directory stands for the source."""
        path = node["path"][1:].partition("/")[2]
        if path == "" or not self.matches(path):
            return True
        return self.add(path, None if node["type"] == "dir" else node.get("size", 0), seconds_of(node["mtime"]))

    def take_versions(self) -> list[dict[str, object]]:
        """Returns the versions, and begins a new list."""
        versions, self.versions = self.versions, {}
        return list(versions.values())


def in_backup(request: Request) -> object:
    search = Search(request)
    for node in nodes(request, request["snapshot"]):
        if not search.add_node(node):
            break
    return search.take_versions()


def in_backups(request: Request) -> object:
    """The versions in each snapshot that was listed completely. It stops once it has found enough versions."""
    search = Search(request)
    found: dict[str, object] = {}
    damaged: set[str] = set()
    seen: set[object] = set()
    for item in listing(request["restic"], request["snapshots"]):
        if isinstance(item, Damage):
            damaged.add(item.snapshot)
        elif isinstance(item, End):
            seen.update(search.versions)
            found[item.snapshot] = search.take_versions()
            report("status", snapshots=len(found))
            if len(seen) >= request["limit"]:
                break
        elif not search.add_node(item):
            break
    return {snapshot: versions for snapshot, versions in found.items() if snapshot not in damaged}


class Copy(NamedTuple):
    """One directory, as it is in a snapshot or, without a snapshot, as it is now."""

    snapshot: str | None
    seconds: float
    directory: bytes
    inode: int


def distinct(client: Any, live: bytes, copies: list[Copy], margin: float) -> list[Copy]:
    """Leaves out the snapshots in which a directory's whole tree is the same as in a newer snapshot.

    Ceph's recursive change time lags. It therefore proves only that nothing has changed until some time before it was
    recorded, which is now for a directory that still exists, and otherwise in the newest snapshot.
    """
    status = status_of(client, live)
    is_present = status is not None and status.st_ino == copies[0].inode
    witness = Copy(None, time.time(), live, status.st_ino) if is_present else copies[0]
    with suppress(cephfs.ObjectNotFound):
        changed = float(client.getxattr(witness.directory, "ceph.dir.rctime"))
        quiet = [one for one in copies if changed + margin < one.seconds < witness.seconds - margin]
        equal = [one for one in quiet if one.inode == witness.inode]
        return [one for one in copies if one not in equal[1:]] if changed > 0 else copies
    return copies


def live_directory(request: Request) -> bytes:
    return child(os.fsencode(request["root"]), request["live"])


def walk(client: Any, request: Request, path: bytes, copies: list[Copy]) -> Iterator[tuple[Copy, bytes, bytes]]:
    """Yields each entry below a directory with its copy, its name and its path. `copies` are the newest first."""
    if len(copies) > 1:
        copies = distinct(client, os.path.join(live_directory(request), path), copies, request["margin"])
    children: dict[bytes, list[Copy]] = {}
    for copy in copies:
        # A snapshot can expire, and a client can move a directory out of the bin.
        with suppress(cephfs.ObjectNotFound):
            for entry in entries_in(client, copy.directory):
                name = entry.d_name
                if name.startswith(TEMPORARY_PREFIX.encode()):
                    continue
                yield copy, name, os.path.join(path, name)
                if entry.is_dir():
                    below = copy._replace(directory=os.path.join(copy.directory, name), inode=entry.d_ino)
                    children.setdefault(name, []).append(below)
    for name, directories in children.items():
        yield from walk(client, request, os.path.join(path, name), directories)


def entries_in_cluster(client: Any, request: Request) -> Iterator[tuple[Copy, bytes, bytes]]:
    def copy_of(snapshot: str | None, seconds: float, directory: bytes) -> list[Copy]:
        status = status_of(client, directory)
        is_directory = status is not None and stat.S_ISDIR(status.st_mode)
        return [Copy(snapshot, seconds, directory, status.st_ino)] if is_directory else []

    if request["live"] is None:
        # A removed share has no client that could search its present files.
        for name in file_directories(client, os.fsencode(request["root"])):
            yield from entries_in_cluster(client, {**request, "live": os.fsdecode(name), "bin": ""})
        return
    # The empty path stands for all present files.
    if request["bin"] is not None:
        recycle_bin = child(live_directory(request), request["bin"])
        yield from walk(client, request, os.fsencode(request["bin"]), copy_of(None, 0, recycle_bin))
    root = os.fsencode(request["root"]).rstrip(b"/")
    snapshots = [
        copy
        for seconds, _, name in reversed(snapshot_times(client, root, request["hidden"]))
        # The snapshots of a parent directory begin with an underscore.
        if not name.startswith(b"_")
        for copy in copy_of(os.fsdecode(name), seconds, child(root + b"/.snap/" + name, request["live"]))
    ]
    yield from walk(client, request, b"", snapshots)


def search_source(client: Any, request: Request, search: Search) -> None:
    """The source's `root` is the directory that has the snapshots."""
    for copy, name, stored in entries_in_cluster(client, request):
        path = os.fsdecode(stored)
        if search.matches(path) and (status := status_of(client, os.path.join(copy.directory, name))):
            size = None if stat.S_ISDIR(status.st_mode) else status.st_size
            if not search.add(path, size, status.st_mtime.timestamp(), snapshot=copy.snapshot, taken=copy.seconds):
                return


@admin.with_mount()
def in_cluster(client: Any, request: Request) -> None:
    """Searches the sources of one file system in order, and reports the result of each as soon as it is known."""
    # The exception closes the session of a cancelled search, which would otherwise block other clients.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    report("mounted")
    limit = request["limit"]
    for source in request["sources"]:
        search, failure = Search({**request, "limit": limit}), None
        try:
            search_source(client, {**request, **source}, search)
        except Exception as error:
            failure = str(error) or type(error).__name__
        limit -= len(search.versions)
        report("source", versions=search.take_versions(), failure=failure)
        if limit <= 0:
            return
