"""Makes files that were copied into a share by hand usable for the share's clients (see repair.ts)."""

from __future__ import annotations

import os
import stat
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import send
from ..snapshots.names import Naming
from .files import child, names_in, status_of
from .repaired import mark_repaired, repaired_mode, repaired_names

# Each change waits for the metadata server's journal, which stores concurrent changes together.
WORKERS = 16


class Repair:
    def __init__(self, client: Any, request: dict[str, Any]) -> None:
        self._client = client
        self._owner = request["owner"]
        self._naming = Naming.of(request["naming"])
        self._pool = ThreadPoolExecutor(WORKERS)
        self._reported_at = 0.0
        self.counts = {"checked": 0, "repaired": 0, "renamed": 0}

    def repair_tree(self) -> None:
        self.counts["repaired"] += self._repair_owner(b"/", self._client.lstat(b"/"))
        pending = [b"/"]
        while pending:
            directory = pending.pop()
            # Clients may delete files meanwhile.
            with suppress(cephfs.ObjectNotFound):
                pending += self._repair_directory(directory)

    def _repair_directory(self, directory: bytes) -> list[bytes]:
        """Returns the subdirectories."""
        names = [os.fsdecode(name) for name in names_in(self._client, directory)]
        new_names = repaired_names(names, self._naming)
        subdirectories = []
        for path, is_directory, is_repaired, is_renamed in self._pool.map(
            partial(self._repair_entry, directory), names, (new_names.get(name, name) for name in names)
        ):
            subdirectories += [path] if is_directory else []
            self.counts["checked"] += 1
            self.counts["repaired"] += is_repaired
            self.counts["renamed"] += is_renamed
            if time.monotonic() - self._reported_at >= 1:
                self._reported_at = time.monotonic()
                send(progress=self.counts)
        return subdirectories

    def _repair_entry(self, directory: bytes, name: str, new_name: str) -> tuple[bytes, bool, bool, bool]:
        path, new_path = child(directory, name), child(directory, new_name)
        try:
            status = self._client.lstat(path)
            is_repaired = self._repair_owner(path, status)
            is_renamed = new_name != name and status_of(self._client, new_path) is None
            if is_renamed:
                self._client.rename(path, new_path)
        except cephfs.ObjectNotFound:
            return path, False, False, False
        return new_path if is_renamed else path, stat.S_ISDIR(status.st_mode), is_repaired, is_renamed

    def _repair_owner(self, path: bytes, status: Any) -> bool:
        """The owner is set last, as a mark of completion."""
        mode = repaired_mode(status.st_mode, status.st_uid, self._owner)
        if mode is None:
            return False
        if not stat.S_ISLNK(status.st_mode):
            self._client.lchmod(path, mode)
        self._client.lchown(path, self._owner, self._owner)
        return True


@admin.with_mount(writes=True)
def repair(client: Any, request: dict[str, Any]) -> dict[str, int]:
    work = Repair(client, request)
    # The first mark applies if the repair fails, and the second to the snapshots that are taken meanwhile.
    mark_repaired(client)
    work.repair_tree()
    mark_repaired(client)
    return work.counts
