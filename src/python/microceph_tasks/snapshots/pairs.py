"""Pairs the entries of a snapshot with the current ones. Measuring, deleting and copying all follow these pairs."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from .conversion import Conversion
from .entries import Entry
from .names import FORK_PREFIX, TEMPORARY_PREFIX, Match, Naming
from .paths import is_directory, names_in, opened, status_of, walked


class Live(NamedTuple):
    """A current directory."""

    descriptor: int
    # The same directory in the snapshot that was taken before a restore in place.
    before: int | None
    # Relative to the share or file system.
    path: tuple[str, ...]

    def entry(self, name: str) -> Entry:
        return Entry(self.descriptor, name)

    def path_of(self, name: str) -> str:
        return os.path.normpath("/".join((*self.path, name)))

    @contextmanager
    def child(self, name: str) -> Iterator[Live]:
        with opened(self.descriptor, name) as descriptor, walked(self.before, [name]) as before:
            yield Live(descriptor, before, (*self.path, name))


def fork_of(naming: Naming, entry: Entry, prefix_length: int = 0) -> Entry | None:
    """The file that holds the resource fork of a name, if it exists.

    `prefix_length` is the length of a prefix that the recycle bin has put before both the file's and the fork's name.
    """
    unprefixed = naming.fork_name(entry.name[prefix_length:])
    name = None if unprefixed is None else entry.name[:prefix_length] + unprefixed
    status = None if name is None else Entry(entry.directory, name).status()
    return None if name is None or status is None or is_directory(status) else Entry(entry.directory, name)


def without_forks(naming: Naming, directory: int, names: list[str], owners: set[str]) -> list[str]:
    """Leaves out the resource forks of `owners`, which go wherever their files go, and the unfinished copies."""

    def is_fork(name: str) -> bool:
        owner = name.removeprefix(FORK_PREFIX)
        return owner != name and owner in owners and fork_of(naming, Entry(directory, owner)) is not None

    return sorted(name for name in names if not name.startswith(TEMPORARY_PREFIX) and not is_fork(name))


def leftovers(directory: int | None) -> list[str]:
    """The unfinished files of interrupted restores in place, of which only one runs at a time.

    Every other kind of restore keeps its unfinished copy in a directory, and may still be running.
    """
    names = (name for name in names_in(directory, []) if name.startswith(TEMPORARY_PREFIX))
    return [name for name in names if not is_directory(status_of(directory, name))]


def pair(conversion: Conversion, reader: int | None, live: int | None) -> tuple[list[Match], list[str]]:
    """Returns a match for each entry of the snapshot's directory, and the current names that match none."""
    naming = conversion.naming
    stored = [] if reader is None else os.listdir(reader)
    restored = [] if reader is None else without_forks(naming, reader, stored, set(stored))
    present = [] if live is None else os.listdir(live)
    present = [] if live is None else without_forks(naming, live, present, {*stored, *present})
    matches = conversion.match(restored, stored, present)
    return matches, sorted(set(present).difference(*((match.current, *match.twins) for match in matches)))
