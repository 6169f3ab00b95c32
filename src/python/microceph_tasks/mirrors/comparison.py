"""Compares the newest mirrored snapshot with its original, in steps (see copy-verification.ts).

Every file is compared by its metadata. Its contents are read at both sites if it may have changed since the *baseline*,
which is the last snapshot that was found equal. The destination stores the baseline and the unfinished comparison, so
that a new leader repeats no work, and a directory that replaces the copy inherits neither.
"""

import json
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import cephfs

from ..shares.files import names_in
from .contents import Side, equal_bytes
from .destination import Destination, is_directory, is_marked, snapshots_of, status_of
from .directories import LONGEST_ATTRIBUTE, milliseconds

RECORD = "user.microceph.mirror.comparison"
# libcephfs reports whole seconds, and the clocks of two hosts differ a little.
CLOCK_MARGIN_SECONDS = 2
LONGEST_LIST = 16000


def entries(sides: list[Side], start: list[bytes], parent: list[bytes]) -> Iterator[Any]:
    """Yields the components of `start` and of each later path, with its status in the original and in the copy."""
    for name in sorted({name for client, path in sides for name in names_in(client, path)}):
        trail = [*parent, name]
        if trail < start[: len(trail)]:
            continue
        inner = [(client, path + b"/" + name) for client, path in sides]
        original, copy = (status_of(client, path) for client, path in inner)
        if trail >= start:
            yield trail, original, copy
        if is_directory(original) and is_directory(copy):
            yield from entries(inner, start, trail)


def data_properties(status: Any) -> tuple[Any, ...] | None:
    """What cephfs-mirror takes for proof of equal contents. None for a missing file, and for a special file."""
    kind = status and stat.S_IFMT(status.st_mode)
    if kind == stat.S_IFREG:
        return (kind, status.st_size, status.st_mtime)
    if kind == stat.S_IFLNK:
        return (kind, status.st_size)
    return (kind,) if kind == stat.S_IFDIR else None


def permissions(status: Any) -> tuple[int, ...]:
    return (status.st_mode & 0o777, status.st_uid, status.st_gid) if stat.S_ISREG(status.st_mode) else ()


class Comparison:
    """The stored comparison of one directory. Latin-1 carries any name through JSON."""

    def __init__(self, source: Any, destination: Destination) -> None:
        self._source, self._destination = source, destination
        self._originals = {info["id"]: name for name, info in snapshots_of(source, destination.path).items()}
        directory = status_of(source, destination.path)
        self._record: dict[str, Any] = {"inode": directory and directory.st_ino, "baseline": None, "running": None}
        stored = None
        with suppress(cephfs.NoData, cephfs.ObjectNotFound, cephfs.NotDirectory):
            stored = json.loads(destination.client.getxattr(destination.path, RECORD, LONGEST_ATTRIBUTE))
        self._is_new = stored is None
        if stored is not None and stored["inode"] == self._record["inode"]:
            self._record = stored

    def has_original(self) -> bool:
        name = self._originals.get(self._destination.newest)
        return name is not None and name == self._destination.copies.get(self._destination.newest)

    def note_first_copy(self) -> None:
        """cephfs-mirror copies the oldest snapshot in full, so only the files that have changed since need reading."""
        destination = self._destination
        is_begun = self._originals and is_directory(status_of(destination.client, destination.path))
        if is_begun and self._is_new and not destination.newest:
            self._store(baseline=self._described(min(self._originals)))

    def step(self, seconds: float) -> dict[str, Any]:
        """Continues the comparison for about this time, and marks each file whose contents differ."""
        end = time.monotonic() + seconds
        destination = self._destination
        fresh = {"path": [], "offset": 0, "stale": None, "foreign": None, "marked": []}
        running = self._record["running"] or {**self._described(destination.newest), **fresh}
        start = [name.encode("latin-1") for name in running["path"]]
        sides = [(client, destination.newest_path()) for client in (self._source, destination.client)]
        for trail, original, copy in entries(sides, start, []):
            if trail != start:
                running.update(path=[name.decode("latin-1") for name in trail], offset=0)
                if time.monotonic() > end:
                    break
            if not self._compare(running, b"/".join(trail), original, copy, end):
                break
        else:
            begun = {"id": running["id"], "at": running["at"]}
            baseline = begun if running["stale"] is None else self._record["baseline"]
            self._store(baseline=baseline, running=None, marked=running["marked"])
            return self._result(running, True)
        self._store(running=running)
        return self._result(running, False)

    def renew_marks(self) -> None:
        """If a later snapshot has changed a marked file, cephfs-mirror has removed the mark without a full copy."""
        for path in self._record.get("marked", []):
            self._destination.mark_outdated(path.encode("latin-1"))

    def _compare(self, running: dict[str, Any], path: bytes, original: Any, copy: Any, end: float) -> bool:
        """Records a difference in `running`. False if the time has ended within the file."""
        destination = self._destination
        expected = data_properties(original)
        is_equal = expected == data_properties(copy)
        if is_equal and expected is not None and not is_directory(original) and self._may_have_changed(path, original):
            file = destination.newest_path() + b"/" + path
            reached = equal_bytes([(self._source, file), (destination.client, file)], original, running["offset"], end)
            if reached is not None and reached < original.st_size:
                running["offset"] = reached
                return False
            if reached is None:
                is_equal = False
                destination.mark_outdated(path)
                marked = [*running["marked"], path.decode("latin-1")]
                if len(json.dumps(marked)) <= LONGEST_LIST:
                    running["marked"] = marked
        if is_equal and (expected is None or permissions(original) == permissions(copy)):
            return True
        name = (destination.path + b"/" + path).decode(errors="replace")
        if expected is not None:
            running["stale"] = running["stale"] or name
        if copy is not None and (expected is None or (copy.st_mtime > original.st_mtime and not is_marked(copy))):
            running["foreign"] = running["foreign"] or name
        return True

    def _may_have_changed(self, path: bytes, original: Any) -> bool:
        """libcephfs reports a modification time in the future as the change time, so such a file always counts."""
        baseline = self._record["baseline"]
        if baseline is None or original.st_ctime.timestamp() >= baseline["at"] / 1000 - CLOCK_MARGIN_SECONDS:
            return True
        if baseline["id"] == self._destination.newest or baseline["id"] not in self._originals:
            return False
        # The time alone misses a client whose clock is late, and the files of a directory that was renamed.
        earlier = status_of(self._source, self._snapshot_path(baseline["id"]) + b"/" + path)
        return earlier is None or (earlier.st_ino, earlier.st_ctime) != (original.st_ino, original.st_ctime)

    def _snapshot_path(self, snapshot_id: int) -> bytes:
        return self._destination.path + b"/.snap/" + self._originals[snapshot_id]

    def _described(self, snapshot_id: int) -> dict[str, int]:
        at = milliseconds(self._source, self._snapshot_path(snapshot_id), "ceph.snap.btime")
        return {"id": snapshot_id, "at": at}

    def _result(self, running: dict[str, Any], is_finished: bool) -> dict[str, Any]:
        found = {key: running[key] for key in ("id", "at", "stale", "foreign")}
        return {**found, "newestId": self._destination.newest, "isFinished": is_finished}

    def _store(self, **changes: object) -> None:
        self._record.update(changes)
        self._destination.client.setxattr(self._destination.path, RECORD, json.dumps(self._record).encode(), 0)
