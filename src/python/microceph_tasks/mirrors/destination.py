"""Protects what was written in the copy of a mirrored directory, and makes cephfs-mirror copy a snapshot again.

It relies on four properties of cephfs-mirror (PeerReplayer.cc):
- It locks the destination with flock while it works there.
- It neither writes nor deletes anything while the destination has a snapshot that the daemon did not take.
- Before it copies a snapshot, it stores that snapshot's ID in an attribute of the destination. If the attribute has an
  unexpected value, it compares every file with the destination, instead of asking for the changes between snapshots.
- In that full comparison, it copies the contents of exactly the files whose size or modification time differs.
"""

import fcntl
import os
import stat
import time
from contextlib import suppress
from typing import Any

import cephfs

from ..shares.files import names_in
from .contents import equal_bytes
from .directories import milliseconds, own_snapshots

HOLD_PREFIX = b"microceph-local-changes-"
STARTED_SNAPSHOT = "ceph.mirror.dirty_snap_id"
# Ceph numbers snapshots from 2.
UNUSED_SNAPSHOT_ID = "1"
# A mark is a modification time that lies this far before the change time, so any later change of the file ends it.
MARK_SECONDS = 1_234_567_890
MARK_TOLERANCE_SECONDS = 2
# How long one search reads the files whose metadata is inconclusive. A file that it cannot finish counts as changed.
READING_SECONDS = 20


def status_of(client: Any, path: bytes) -> Any:
    try:
        try:
            return client.lstat(path)
        except UnicodeDecodeError:
            # The binding decodes the path for its error message. `statx` raises the same error without decoding.
            client.statx(path, cephfs.CEPH_STATX_MODE, cephfs.AT_SYMLINK_NOFOLLOW)
            raise
    except (cephfs.ObjectNotFound, cephfs.NotDirectory):
        return None


def is_directory(status: Any) -> bool:
    return status is not None and stat.S_ISDIR(status.st_mode)


def is_marked(status: Any) -> bool:
    return abs(status.st_ctime.timestamp() - status.st_mtime.timestamp() - MARK_SECONDS) <= MARK_TOLERANCE_SECONDS


def snapshots_of(client: Any, path: bytes) -> dict[bytes, Any]:
    """The ID and the metadata of each snapshot, by its name. A missing directory has none."""
    found = {}
    for name in own_snapshots(client, path) if is_directory(status_of(client, path)) else []:
        with suppress(cephfs.ObjectNotFound):
            found[name] = client.snap_info(path + b"/.snap/" + name)
    return found


class Destination:
    """A directory that receives snapshots. A *hold* is our own snapshot of it, which stops cephfs-mirror."""

    def __init__(self, client: Any, path: bytes) -> None:
        self.client, self.path = client, path
        self.refresh()

    def refresh(self) -> None:
        # The names of the mirrored snapshots, by the IDs of their originals.
        self.copies: dict[int, bytes] = {}
        # The file that caused each hold.
        self.holds: dict[bytes, str] = {}
        self.has_other_snapshots = False
        for name, info in snapshots_of(self.client, self.path).items():
            if "primary_snap_id" in info["metadata"]:
                self.copies[int(info["metadata"]["primary_snap_id"])] = name
            elif name.startswith(HOLD_PREFIX):
                self.holds[name] = info["metadata"].get("file", "")
            else:
                self.has_other_snapshots = True
        self.newest = max(self.copies, default=0)

    def held_for(self) -> str | None:
        return next(iter(self.holds.values()), None)

    def newest_path(self) -> bytes:
        """Empty if no snapshot was mirrored."""
        return self.path + b"/.snap/" + self.copies[self.newest] if self.newest else b""

    def first_change(self, since: float = 0, is_complete: bool = True) -> str | None:
        """A file that differs from the newest mirrored snapshot, and was added or written after `since`.

        If the last copy is complete, an older file that the snapshot lacks counts too, because it was renamed.
        """
        reading_seconds = 0.0

        def is_written(path: bytes, current: Any, snapshot: bytes, earlier: Any) -> bool:
            nonlocal reading_seconds
            if current.st_size != earlier.st_size:
                return True
            if current.st_mtime != earlier.st_mtime:
                return not is_marked(current)
            has_contents = stat.S_ISREG(current.st_mode) and stat.S_ISREG(earlier.st_mode)
            if not has_contents or self._is_untouched(path, current, snapshot, earlier):
                return False
            began = time.monotonic()
            sides = [(self.client, path), (self.client, snapshot)]
            reached = equal_bytes(sides, current, 0, began + READING_SECONDS - reading_seconds)
            reading_seconds += time.monotonic() - began
            return reached != current.st_size or reading_seconds > READING_SECONDS

        def search(path: bytes, snapshot: bytes | None) -> bytes | None:
            current = status_of(self.client, path)
            earlier = status_of(self.client, snapshot) if snapshot else None
            if current is None:
                return None
            is_new = is_complete and (earlier is None or earlier.st_ino != current.st_ino)
            if not is_directory(current):
                if is_new or current.st_ctime.timestamp() <= since:
                    return path if is_new else None
                return path if not snapshot or not earlier or is_written(path, current, snapshot, earlier) else None
            if not is_new and milliseconds(self.client, path, "ceph.dir.rctime") < 1000 * since:
                return None
            for name in sorted(names_in(self.client, path)):
                if found := search(path + b"/" + name, snapshot + b"/" + name if snapshot and earlier else None):
                    return found
            # The files of a directory that was moved here keep their old times.
            is_added = not is_complete and earlier is None and path != self.path
            return path if is_added and current.st_ctime.timestamp() > since else None

        found = search(self.path, self.newest_path())
        return None if found is None else found.decode(errors="replace")

    def _is_untouched(self, path: bytes, current: Any, snapshot: bytes, earlier: Any) -> bool:
        """While a file is dated in the future, a write changes neither of its times, but still its version."""
        fields = ("st_ino", "st_size", "st_mtime", "st_ctime")
        if any(getattr(current, field) != getattr(earlier, field) for field in fields):
            return False
        if current.st_mtime < current.st_ctime:
            return True
        flags = (cephfs.CEPH_STATX_VERSION, cephfs.AT_SYMLINK_NOFOLLOW)
        first, second = (self.client.statx(one, *flags) for one in (path, snapshot))
        return bool(first == second)

    def mark_outdated(self, relative_path: bytes) -> None:
        """Makes the next full comparison copy a file, unless the owner may be using it at this site."""
        path, snapshot = (top + b"/" + relative_path for top in (self.path, self.newest_path()))
        current, earlier = status_of(self.client, path), status_of(self.client, snapshot)
        if self.holds or self.has_other_snapshots or current is None or earlier is None:
            return
        if self._is_untouched(path, current, snapshot, earlier):
            self.client.lutimes(path, (current.st_atime.timestamp(), int(time.time()) - MARK_SECONDS))
            # The daemon uses the file's cached times, unless a change of the directory makes it list the files again.
            self.client.lutimes(os.path.dirname(path))

    def newest_time(self) -> float:
        """When the newest mirrored snapshot was taken at this site, in seconds; 0 if there is none."""
        return milliseconds(self.client, self.newest_path(), "ceph.snap.btime") / 1000 if self.newest else 0

    def request_full_comparison(self) -> None:
        self._mark_idle("0")

    def _mark_idle(self, snapshot_id: str) -> None:
        """Appends the time to the snapshot's ID, after which the daemon stops reading the value.

        The daemon replaces the value before it writes. So while the value lasts, newer files are the owner's.
        """
        self.client.setxattr(self.path, STARTED_SNAPSHOT, f"{snapshot_id} {int(time.time())}".encode(), 0)

    def _started(self) -> str:
        try:
            return str(self.client.getxattr(self.path, STARTED_SNAPSHOT).decode())
        except cephfs.NoData:
            return ""

    def _mark_if_interrupted(self) -> None:
        """No snapshot shows what an interrupted daemon has written, so only later changes can be recognized.

        cephfs-mirror can crash if it finds the directory locked (https://tracker.ceph.com/issues/79854). So this is the
        only use of the lock, and it is brief.
        """
        descriptor = self.client.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            with suppress(cephfs.WouldBlock):
                self.client.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB, os.getpid())
                # A full comparison would delete the files that the owner wrote before this moment, so the ID is kept.
                self._mark_idle(self._started().partition(" ")[0] or "0")
                self.client.flock(descriptor, fcntl.LOCK_UN, os.getpid())
        finally:
            self.client.close(descriptor)

    def hold_if_changed(self) -> bool:
        """Takes a hold if anyone but cephfs-mirror has written here. True if the directory is idle and unchanged."""
        if self.holds or not is_directory(status_of(self.client, self.path)):
            return False
        started = self._started()
        self.refresh()
        number, _, idle_since = started.partition(" ")
        if idle_since:
            changed = self.first_change(int(idle_since), is_complete=False)
        elif self.newest and number == str(self.newest):
            changed = self.first_change(self.newest_time())
        else:
            self._mark_if_interrupted()
            return False
        # If the daemon has begun another snapshot meanwhile, the change may be its own.
        if self._started() != started:
            return False
        if changed is not None:
            name = HOLD_PREFIX + time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()).encode()
            self.client.mksnap(self.path, name, 0o755, metadata={"file": changed})
            self.holds[name] = changed
        return changed is None

    def has_last_snapshot(self, source: Any) -> bool:
        return self.newest in sorted(info["id"] for info in snapshots_of(source, self.path).values())[-1:]

    def discard_newest(self) -> None:
        """Makes the daemon copy the newest snapshot again.

        The daemon caches the names of snapshots, and can reuse only a name that it has removed itself. So the snapshot
        is replaced by one without an original, which the daemon removes.
        """
        name = self.copies[self.newest]
        self.client.rmsnap(self.path, name)
        self.client.mksnap(self.path, name, 0o755, metadata={"primary_snap_id": UNUSED_SNAPSHOT_ID})

    def release(self) -> None:
        for name in self.holds:
            self.client.rmsnap(self.path, name)
