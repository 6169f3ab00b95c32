"""Decides which current entries a restore in place may change, and deletes those that the snapshot lacks."""

from __future__ import annotations

import errno
import json
import os
from collections.abc import Callable
from contextlib import suppress

from ..runner import Refusal
from ..shares.names import spelling_key
from .conversion import Conversion
from .entries import Entry, is_identical
from .names import FORK_PREFIX, Match, Naming
from .pairs import Live, fork_of, leftovers, pair
from .paths import is_directory, opened, split, status_of

MOST_LISTED = 100


class Guard:
    """Nothing is replaced or deleted unless the safety snapshot has it, and no client is writing to it."""

    def __init__(
        self, conversion: Conversion, require_snapshots: Callable[[], None], is_open: Callable[[Live, str], bool]
    ) -> None:
        """`require_snapshots` raises if a snapshot that the restore depends on is gone."""
        self.require_snapshots = require_snapshots
        self.is_open = is_open
        self.deleted = 0
        self.skipped: list[str] = []
        self.skipped_count = 0
        self._conversion = conversion
        self._naming = conversion.naming

    def skip(self, live: Live, name: str) -> None:
        if live.path_of(name) in self.skipped:
            return
        self.skipped_count += 1
        if len(self.skipped) < MOST_LISTED:
            self.skipped.append(live.path_of(name))

    def may_change(self, live: Live, name: str) -> bool:
        self.require_snapshots()
        # The comparison is last, so that the change follows it at once.
        return not self.is_open(live, name) and is_saved(live.entry(name), live.before)

    def unlink(self, live: Live, name: str) -> bool:
        """Deletes a file with its resource fork. Returns False if both have to stay."""
        fork = fork_of(self._naming, live.entry(name))
        names = [name] if fork is None else [fork.name, name]
        if not all(self.may_change(live, one) for one in names):
            self.skip(live, name)
            return False
        for one in names:
            with suppress(FileNotFoundError):
                os.unlink(one, dir_fd=live.descriptor)
        return True

    def delete_leftovers(self, live: Live) -> None:
        """They would use up the quota for ever, because each job names its unfinished file after itself."""
        for name in leftovers(live.descriptor):
            if self.may_change(live, name):
                with suppress(FileNotFoundError):
                    os.unlink(name, dir_fd=live.descriptor)

    def delete_extras(self, source: Entry, live: Live, match: Match, on_progress: Callable[[], None]) -> None:
        """Deletes what the snapshot lacks at and below a match, including an entry that has another type now."""
        for twin in match.twins:
            self._delete(live, twin, on_progress)
        has_directory = is_directory(source.status())
        if has_directory != is_directory(live.entry(match.current).status()):
            self._delete(live, match.current, on_progress)
        elif has_directory:
            with suppress(FileNotFoundError), opened(*source) as reader, live.child(match.current) as child:
                matches, extras = pair(self._conversion, reader, child.descriptor)
                for name in extras:
                    self._delete(child, name, on_progress)
                for one in matches:
                    self.delete_extras(Entry(reader, one.name), child, one, on_progress)

    def _delete(self, live: Live, name: str, on_progress: Callable[[], None]) -> None:
        try:
            status = live.entry(name).status()
            if is_directory(status):
                self._delete_directory(live, name, on_progress)
            elif status is not None and self.unlink(live, name):
                self.deleted += 1
                on_progress()
        except FileNotFoundError:
            # A client has moved or deleted the entry.
            pass
        except OSError as error:
            raise Refusal("RESTORE_FAILED", f"could not delete {live.path_of(name)}: {error.strerror}") from error

    def _delete_directory(self, live: Live, name: str, on_progress: Callable[[], None]) -> None:
        if not is_directory(status_of(live.before, name)):
            self.skip(live, name)
            return
        skipped = self.skipped_count
        with live.child(name) as child:
            self.delete_leftovers(child)
            for one in pair(self._conversion, None, child.descriptor)[1]:
                self._delete(child, one, on_progress)
        self.require_snapshots()
        try:
            os.rmdir(name, dir_fd=live.descriptor)
        except OSError as error:
            if error.errno != errno.ENOTEMPTY:
                raise
            if self.skipped_count == skipped:
                self.skip(live, name)
            return
        fork = fork_of(self._naming, live.entry(name))
        if fork is not None:
            self.unlink(live, fork.name)


def is_open(open_list: str, naming: Naming, live: Live, name: str) -> bool:
    """Whether a client has this file, its resource fork, or a file below this directory open for writing."""

    def keys(path: str) -> list[str]:
        directory, last = os.path.split(path)
        return [spelling_key(one, naming) for one in split(f"{directory}/{last.removeprefix(FORK_PREFIX)}")]

    # The daemon keeps the list current while the restore runs.
    with open(open_list, encoding="utf-8") as file:
        listed = json.load(file)
    if not listed:
        return False
    # Samba reports the path that the client has opened. Only the inode shows a file that NFS has moved since.
    status, own = live.entry(name).status(), keys(live.path_of(name))
    if status is not None and any(one.get("inode") == status.st_ino for one in listed):
        return True
    return any(keys(one["file"])[: len(own)] == own for one in listed)


def is_saved(entry: Entry, before: int | None) -> bool:
    """Whether replacing an entry loses nothing, because the directory `before` has the same entry."""
    present, saved = entry.status(), status_of(before, entry.name)
    if present is None:
        return True
    if before is None or saved is None or not is_identical(Entry(before, entry.name), saved, entry):
        return False
    # The comparison may have taken a while.
    latest = entry.status()
    return latest is not None and (latest.st_ctime_ns, latest.st_size) == (present.st_ctime_ns, present.st_size)
