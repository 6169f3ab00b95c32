"""A CephFS client that notices the loss of its session.

An eviction discards the changes that a client has not flushed, and neither `fsync` nor `sync_fs` reports that. When its
blocklisting has expired, the client even opens a new session by itself. But once a client has lost a file lock with its
session, it refuses every further lock on that file. So the client locks its root, and renews that lock.
"""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import cephfs

from ..runner import Refusal


class WritingClient(cephfs.LibCephFS):
    def _lock(self) -> None:
        # If a user's program has locked the directory, the refusal still proves that the client is not blocklisted.
        with suppress(cephfs.WouldBlock):
            self.flock(self._locked, fcntl.LOCK_SH | fcntl.LOCK_NB, 1)

    def require_session(self) -> None:
        """After `fsync` or `sync_fs`, this proves that Ceph has stored the changes."""
        try:
            self._lock()
        except cephfs.Error as error:
            message = "Ceph has ended the CephFS session of MicroCeph's helper, so its last changes may be lost"
            raise Refusal("CEPHFS_SESSION_LOST", message) from error

    @contextmanager
    def confirming(self) -> Iterator[None]:
        """Succeeds only if Ceph has stored all changes. An eviction replaces the errors that it has caused."""
        self._locked = self.open(b"/", os.O_RDONLY | os.O_DIRECTORY)
        self._lock()
        try:
            yield
            self.sync_fs()
        except Exception:
            self.require_session()
            raise
        self.require_session()
