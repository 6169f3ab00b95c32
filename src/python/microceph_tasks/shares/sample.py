"""Samples the files of a share, and reports which files of the previous sample were rewritten or deleted.

The share's directory is the root of the mount (see change-check.ts).
"""

from __future__ import annotations

import errno
import hashlib
import heapq
import math
import os
import random
import re
import stat
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Any, NamedTuple

import cephfs

from ..ceph import admin
from ..imports.receipts import receipt_of
from ..snapshots.names import TEMPORARY_PREFIX
from .files import entries_in
from .previous_versions import snapshot_times

BLOCK_BYTES = 4096
# CephFS lists a directory in the order of a hash, so the first entries of a huge directory are a random choice.
MOST_ENTRIES = 5000
MOST_SUBDIRECTORIES = 200
FILES_READ_PER_DRAW = 200
# A folder with this fraction of the share's files or bytes gets enough draws to be judged by itself (see trend.ts).
LARGE_FOLDER = 0.05
# The sample must fit into one value of the monitors' key store.
LONGEST_PATH_BYTES = 600
SEARCH_SECONDS = 60
# If fewer files are missing, the search leaves out the directories in which Ceph has recorded no change.
THOROUGH_SEARCH_FILES = 5
# Times are cut to whole seconds, and come from the clock of a gateway.
TOLERANCE_SECONDS = 2
TIME_MACHINE_SUFFIXES = (b".sparsebundle", b".backupbundle")


class File(NamedTuple):
    path: str
    # One inode number for each name in the path.
    inodes: list[int]
    size: int
    ctime: float
    digest: str
    # How many of the share's files this file stands for.
    weight: float


class Amount(NamedTuple):
    files: float
    size: float


# How many files are drawn with equal probability, and how many in proportion to their size.
SHARE_DRAWS = Amount(64, 32)
FOLDER_DRAWS = Amount(10, 4)


@contextmanager
def unless_missing() -> Iterator[None]:
    """Clients can move and delete anything at any moment."""
    try:
        yield
    except cephfs.OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
            raise


class Tree:
    def __init__(self, client: Any, recycle_bin: str, sampled_at: float) -> None:
        self._client = client
        self._bin = os.fsencode(f"/{recycle_bin}")
        self._settled_before = sampled_at - TOLERANCE_SECONDS
        totals = (self._statistic(b"/", name) - self._statistic(self._bin, name) for name in ("rfiles", "rbytes"))
        self.total = Amount(*totals)

    def draw(self, directory: bytes, inodes: list[int], draws: Amount, weight: float) -> Iterator[File]:
        """Chooses files below a directory. `weight` is the inverse of the probability that the directory was chosen."""
        candidates = list(self._candidates(directory, draws))
        random.shuffle(candidates)
        files = sum(amount.files * scale for _, _, amount, scale in candidates)
        size = sum(amount.size * scale for _, _, amount, scale in candidates) or 1
        position = random.random()
        for path, one, amount, scale in candidates:
            own = Amount(draws.files * amount.files * scale / files, draws.size * amount.size * scale / size)
            is_large = amount.files >= LARGE_FOLDER * self.total.files or amount.size > LARGE_FOLDER * self.total.size
            if is_large and amount.files >= FOLDER_DRAWS.files:
                own = Amount(*map(max, own, FOLDER_DRAWS))
            chance = min(1, sum(own))
            start, position = position, position + chance
            if int(position) == int(start) or len(path) > LONGEST_PATH_BYTES:
                continue
            if one.is_dir():
                below = Amount(own.files / chance, own.size / chance)
                yield from self.draw(path, [*inodes, one.d_ino], below, weight * scale / chance)
            elif (status := self._status(path)) and status.st_size and (digest := self._digest(path, status.st_size)):
                ctime, stands_for = status.st_ctime.timestamp(), round(weight * scale / chance, 2)
                yield File(os.fsdecode(path), [*inodes, status.st_ino], status.st_size, ctime, digest, stands_for)

    def _candidates(self, directory: bytes, draws: Amount) -> Iterator[tuple[bytes, Any, Amount, float]]:
        """The last value says how many entries the candidate stands for, because a huge directory is read in part."""
        entries = list(islice(self._entries(directory), MOST_ENTRIES))
        scale = max(1, self._statistic(directory, "entries") / MOST_ENTRIES)
        files = [(path, one) for path, one in entries if one.is_file() and not one.d_name.startswith(b".")]
        most_files = int(FILES_READ_PER_DRAW * sum(draws))
        for path, one in files[:most_files]:
            if status := self._status(path):
                yield path, one, Amount(1, status.st_size), scale * max(1, len(files) / most_files)
        directories = [(path, one) for path, one in entries if one.is_dir()]
        for path, one in directories[:MOST_SUBDIRECTORIES]:
            # The recursive count of a new directory lags.
            if count := self._statistic(path, "rfiles") or self._statistic(path, "entries"):
                amount = Amount(count, self._statistic(path, "rbytes"))
                yield path, one, amount, scale * max(1, len(directories) / MOST_SUBDIRECTORIES)

    def is_untouched(self, file: File) -> bool:
        """A client can preserve a file's size and modification time, but not its change time."""
        status = self._status(os.fsencode(file.path))
        is_same = status and (status.st_ino, status.st_ctime.timestamp()) == (file.inodes[-1], file.ctime)
        return bool(is_same) and file.ctime < self._settled_before

    def is_unchanged_since(self, sample: dict[str, Any]) -> bool:
        """Whether the sample still stands for the share. Ceph's recursive time lags, so each file is examined."""
        totals = zip(self.total, (sample["total"], sample["bytes"]), strict=True)
        is_similar = all(math.isclose(*pair, rel_tol=0.05) for pair in totals)
        return is_similar and all(self.is_untouched(File(**one)) for one in sample["files"])

    def lost(self, files: list[File]) -> list[File]:
        rewritten, missing = [], []
        for file in files:
            path = os.fsencode(file.path)
            if self.is_untouched(file) or self._digest(path, file.size) == file.digest:
                continue
            status = self._status(path)
            if status is not None and status.st_ino == file.inodes[-1]:
                rewritten.append(file)
            # An import keeps each file that it replaces.
            elif status is None or receipt_of(self._client, path) is None:
                missing.append(file)
        moved = self._search(missing)
        return rewritten + [
            one for one in missing if one.path not in moved or self._digest(moved[one.path], one.size) != one.digest
        ]

    def losses_in_snapshots(self, lost: list[File], names: list[str]) -> Iterator[dict[str, object]]:
        """Counts the lost files that each snapshot lacks too, from the newest back to the time of their sample."""
        for taken, _, entry in reversed(snapshot_times(self._client, b"")):
            # Ceph lists the snapshot of a parent directory as _NAME_INODE.
            name = re.sub(r"^_(.*)_\d+$", r"\1", os.fsdecode(entry))
            if name in names:
                top = b"/.snap/" + entry
                count = sum(self._digest(top + os.fsencode(one.path), one.size) != one.digest for one in lost)
                yield {"name": name, "takenAt": 1000 * taken, "lostFraction": count / len(lost)}
                if taken < self._settled_before:
                    return

    def _search(self, files: list[File]) -> dict[str, bytes]:
        """Finds the new paths of moved files by their inodes, or by their directories' inodes."""
        wanted: dict[int, list[tuple[File, list[bytes]]]] = {}
        for file in files:
            names = os.fsencode(file.path).split(b"/")[1:]
            for depth, inode in enumerate(file.inodes):
                wanted.setdefault(inode, []).append((file, names[depth + 1 :]))
        found: dict[str, bytes] = {}
        # The directories with the most recent changes come first.
        queue, end = [(-math.inf, b"/")], time.monotonic() + SEARCH_SECONDS
        while queue and len(found) < len(files):
            for path, entry in self._entries(heapq.heappop(queue)[1]):
                if time.monotonic() > end:
                    return found
                for file, rest in wanted.get(entry.d_ino, []):
                    place = os.path.join(path, *rest)
                    if (status := self._status(place)) and status.st_ino == file.inodes[-1]:
                        found[file.path] = place
                if entry.is_dir():
                    changed = self._statistic(path, "rctime")
                    if changed >= self._settled_before or len(files) >= THOROUGH_SEARCH_FILES:
                        heapq.heappush(queue, (-changed, path))
        return found

    def _entries(self, directory: bytes) -> Iterator[tuple[bytes, Any]]:
        with unless_missing():
            for entry in entries_in(self._client, directory):
                name, path = entry.d_name, os.path.join(directory, entry.d_name)
                is_ignored = name.startswith(TEMPORARY_PREFIX.encode()) or name.endswith(TIME_MACHINE_SUFFIXES)
                if path != self._bin and not is_ignored:
                    yield path, entry

    def _statistic(self, directory: bytes, name: str) -> float:
        with unless_missing():
            if stat.S_ISDIR(self._client.lstat(directory).st_mode):
                return float(self._client.getxattr(directory, f"ceph.dir.{name}"))
        return 0

    def _status(self, path: bytes) -> Any:
        """None unless the path is a regular file."""
        with unless_missing():
            status = self._client.lstat(path)
            if stat.S_ISREG(status.st_mode):
                return status
        return None

    def _digest(self, path: bytes, size: int) -> str | None:
        """Covers the start, the middle and the end of the first `size` bytes, so appending does not change it."""
        length = min(size, BLOCK_BYTES)
        with unless_missing():
            if self._status(path) is not None:
                descriptor = self._client.open(path, os.O_RDONLY | os.O_NOFOLLOW)
                try:
                    offsets = sorted({0, (size - length) // 2, size - length})
                    blocks = [self._client.read(descriptor, offset, length) for offset in offsets]
                    return hashlib.sha256(b"".join(blocks)).hexdigest()[:16]
                finally:
                    self._client.close(descriptor)
        return None


def compare(client: Any, request: dict[str, Any]) -> object:
    previous = request["previous"] or {"files": [], "total": 0, "bytes": 0}
    files = [File(**one) for one in previous["files"]]
    tree = Tree(client, request["bin"], request["sampledAt"])
    if files and tree.is_unchanged_since(previous):
        return {"sample": previous, "lost": []}
    # The new sample comes first, so that no change can fall between the two samples.
    drawn = [one._asdict() for one in tree.draw(b"/", [], SHARE_DRAWS, 1)]
    lost = tree.lost(files)
    snapshots = list(tree.losses_in_snapshots(lost, request["snapshots"])) if lost and request["snapshots"] else []
    sample = {"files": drawn, "total": max(tree.total.files, len(drawn)), "bytes": tree.total.size}
    return {"sample": sample, "lost": [one._asdict() for one in lost], "snapshots": snapshots}


# Without its cache, the client does not read ahead. Its test of a pool's permissions would block in a full cluster.
@admin.with_mount(client_mount_timeout="10", client_oc="false", client_check_pool_perm="false")
def run(client: Any, request: dict[str, Any]) -> object:
    admin.unmount_on_sigterm()
    return compare(client, request)
