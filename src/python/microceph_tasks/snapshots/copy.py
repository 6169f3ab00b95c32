"""Copies a tree out of a snapshot. Each file appears by an atomic rename, so a copy can be killed and run again."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable

from ..ceph import metadata as cephfs_metadata
from ..runner import Refusal
from .conversion import Conversion
from .entries import (
    QUOTAS,
    CopyEvents,
    Entry,
    copy_ceph_attributes,
    copy_metadata,
    create_copy,
    has_lost_contents,
    inode_of,
    is_identical,
)
from .guard import Guard
from .names import FORK_PREFIX, Match
from .pairs import Live, fork_of, pair
from .paths import is_directory, opened, remove_tree, status_of, walked


class ChangedByClient(Exception):
    """A client has the file open, or has changed it since the restore began."""


class TreeCopy:
    """One run of a restore. It keeps the entries that the snapshot lacks."""

    def __init__(
        self,
        conversion: Conversion,
        temporary: str,
        on_progress: Callable[[int, int], None],
        guard: Guard | None,
        lost: list[str],
    ) -> None:
        """`guard` is given for a restore in place. `lost` names the RADOS objects that were given up."""
        self.files = 0
        self.replaced = 0
        self.damaged: list[str] = []
        self._lost_inodes = {int(name.partition(".")[0], 16) for name in lost}
        self._bytes = 0
        self._skips = 0
        self._conversion = conversion
        self._naming = conversion.naming
        self._temporary = temporary
        self._on_progress = on_progress
        self._guard = guard
        # The restored path of each inode that has several names.
        self._links: dict[int, tuple[str, ...]] = {}
        self._top = Live(-1, None, ())

    def run(self, source: Entry, live: Live, match: Match) -> None:
        self._top = live
        self._remove_unfinished(live)
        self._restore(source, live, match)

    def _status(self, source: Entry) -> os.stat_result:
        return self._conversion.status(os.stat(source.name, dir_fd=source.directory, follow_symlinks=False))

    def _remove_unfinished(self, live: Live) -> None:
        remove_tree(live.descriptor, self._temporary)
        if self._guard is not None:
            self._guard.delete_leftovers(live)

    def _restore(self, source: Entry, live: Live, match: Match) -> None:
        """Restores an entry under its current name, and gives it its final spelling last."""
        skips = self._skips
        try:
            status = self._status(source)
            if self._is_damaged(source, status):
                self.damaged.append(live.path_of(source.name))
                return
            if stat.S_ISDIR(status.st_mode):
                self._copy_directory(source, status, live, match.current)
            else:
                self._require_forks_unchanged(source, live, match)
                self._copy_file(source, status, live, match.current)
            # A client may be working in the directory.
            name = match.target if self._skips == skips else match.current
            self._copy_fork(source, live, name)
            if name != match.current:
                self._respell(live, match)
            for twin in match.twins:
                self._remove_twin(live, twin)
            if not stat.S_ISDIR(status.st_mode):
                self.files += 1
                self.replaced += self._guard is not None and is_replaced(live, name)
            self._count(0)
        except ChangedByClient:
            self._skips += 1
            if self._guard is not None:
                self._guard.skip(live, match.current)
        except OSError as error:
            path = live.path_of(match.name)
            raise Refusal("RESTORE_FAILED", f"could not restore {path}: {error.strerror or error}") from error

    def _is_damaged(self, source: Entry, status: os.stat_result) -> bool:
        """A resource fork is a part of its file. The fork of a directory must not keep the directory's files back."""
        if not self._lost_inodes or stat.S_ISDIR(status.st_mode):
            return False
        fork = fork_of(self._naming, source)
        parts = [source] if fork is None else [source, fork]
        return any(has_lost_contents(one, self._status(one), self._lost_inodes) for one in parts)

    def _copy_directory(self, source: Entry, status: os.stat_result, live: Live, name: str) -> None:
        present = live.entry(name).status()
        if not is_directory(present):
            if present is not None:
                self._move_aside(live, name)
            os.mkdir(name, 0o700, dir_fd=live.descriptor)
        with opened(*source) as reader, live.child(name) as child:
            # A directory that existed before the restore keeps its settings, and the root's settings belong to the
            # share or file system.
            is_created = child.before is None and source.name != "."
            if is_created:
                copy_ceph_attributes(reader, child.descriptor, "dir.layout")
            self._remove_unfinished(child)
            for match in pair(self._conversion, reader, child.descriptor)[0]:
                self._restore(Entry(reader, match.name), child, match)
            if self._guard is not None:
                self._guard.require_snapshots()
            # The quota comes last, because the files may exceed it.
            if is_created:
                copy_ceph_attributes(reader, child.descriptor, *QUOTAS)
            copy_metadata(Entry(reader, "."), status, child.entry("."), child.descriptor)

    def _copy_file(self, source: Entry, status: os.stat_result, live: Live, name: str) -> None:
        target = live.entry(name)
        first = self._links.get(status.st_ino) if status.st_nlink > 1 else None
        parents = (first or ())[len(self._top.path) : -1]
        with walked(None if first is None else self._top.descriptor, parents) as directory:
            original = None if first is None or directory is None else Entry(directory, first[-1])
            is_current = is_identical(source, status, target) if original is None else is_same_inode(original, target)
            if original is not None or is_current:
                self._count(status.st_size)
            if not is_current:
                self._replace(source, status, live, name, original)
        if status.st_nlink > 1:
            self._links.setdefault(status.st_ino, (*live.path, name))

    def _replace(self, source: Entry, status: os.stat_result, live: Live, name: str, original: Entry | None) -> None:
        temporary = live.entry(self._temporary)
        try:
            if original is None:
                # If the quota cannot hold both versions, the current one goes first. The safety snapshot has it.
                create_copy(source, status, temporary, CopyEvents(self._count, lambda: self._unlink(live, name)))
            else:
                cephfs_metadata.link(original.directory, original.name, temporary.directory, temporary.name)
            if is_directory(live.entry(name).status()):
                self._move_aside(live, name)
            self._require_unchanged(live, name)
            rename(temporary, live.entry(name))
        finally:
            remove_tree(*temporary)

    def _require_unchanged(self, live: Live, name: str) -> None:
        if self._guard is not None and not self._guard.may_change(live, name):
            raise ChangedByClient

    def _unlink(self, live: Live, name: str) -> None:
        status = live.entry(name).status()
        if status is not None and not is_directory(status):
            self._require_unchanged(live, name)
            os.unlink(name, dir_fd=live.descriptor)

    def _require_forks_unchanged(self, source: Entry, live: Live, match: Match) -> None:
        """A file and its resource fork are restored together or not at all."""
        stored = fork_of(self._naming, source)
        for name in {match.target, match.current}:
            fork = fork_of(self._naming, live.entry(name))
            if fork is not None and (stored is None or not is_identical(stored, self._status(stored), fork)):
                self._require_unchanged(live, fork.name)

    def _copy_fork(self, source: Entry, live: Live, name: str) -> None:
        """A resource fork that the snapshot lacks is deleted, because it would become a part of the restored file."""
        fork_name, stored = self._naming.fork_name(name), fork_of(self._naming, source)
        if fork_name is not None and stored is not None:
            if has_lost_contents(stored, self._status(stored), self._lost_inodes):
                self.damaged.append(live.path_of(stored.name))
            else:
                self._copy_file(stored, self._status(stored), live, fork_name)
        elif fork_name is not None:
            self._unlink(live, fork_name)

    def _respell(self, live: Live, match: Match) -> None:
        is_open = self._guard is not None and self._guard.is_open(live, match.current)
        if is_open or live.entry(match.target).status() is not None:
            raise ChangedByClient
        fork = fork_of(self._naming, live.entry(match.current))
        if fork is not None:
            self._unlink(live, fork.name)
        rename(live.entry(match.current), live.entry(match.target))
        old, new = (*live.path, match.current), (*live.path, match.target)
        self._links = {
            inode: new + path[len(old) :] if path[: len(old)] == old else path for inode, path in self._links.items()
        }

    def _remove_twin(self, live: Live, name: str) -> None:
        """Clients would get the twin instead of the restored entry, depending on how they spell the name."""
        if is_directory(live.entry(name).status()):
            self._move_aside(live, name)
        elif self._guard is not None:
            self._guard.unlink(live, name)

    def _move_aside(self, live: Live, name: str) -> None:
        """Renames an entry that is in the way of another type of entry, to a name that is not taken."""
        taken = {self._naming.key(one) for one in os.listdir(live.descriptor)}
        stem = os.fsencode(name)[:230].decode(errors="ignore")
        fork = fork_of(self._naming, live.entry(name))
        prefixes = [""] if fork is None else ["", FORK_PREFIX]
        aside, number = f"{stem} (replaced)", 1
        while any(self._naming.key(prefix + aside) in taken for prefix in prefixes):
            number += 1
            aside = f"{stem} (replaced {number})"
        # After a crash between the two steps, the next run chooses the same name, so the file rejoins its fork.
        if fork is not None:
            rename(fork, live.entry(FORK_PREFIX + aside))
        rename(live.entry(name), live.entry(aside))

    def _count(self, more_bytes: int) -> None:
        self._bytes += more_bytes
        self._on_progress(self.files, self._bytes)


def is_same_inode(first: Entry, second: Entry) -> bool:
    one, other = first.status(), second.status()
    return one is not None and other is not None and one.st_ino == other.st_ino


def is_replaced(live: Live, name: str) -> bool:
    """A replacement is a new inode, so the safety snapshot also reveals the files that an earlier run has replaced."""
    saved, present = status_of(live.before, name), live.entry(name).status()
    return saved is None or present is None or inode_of(saved) != inode_of(present)


def rename(source: Entry, target: Entry) -> None:
    os.rename(source.name, target.name, src_dir_fd=source.directory, dst_dir_fd=target.directory)
