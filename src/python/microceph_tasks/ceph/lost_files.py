"""Finds and renames the files that have lost contents (see lost-data/owners.ts).

A file's path is also stored in its first object, but that may be the lost one, and it names only one of the hard links.
"""

import os
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

import cephfs

from ..runner import Request
from ..shares.files import entries_in, names_in
from ..snapshots.names import DAMAGED_SUFFIX
from . import admin

# The manager is deleting what is in this directory.
DELETED = b"/volumes/_deleting"
LONGEST_STEM_BYTES = 200


def walk(client: Any, inodes: Iterable[str], pending: list[bytes], *, descends: bool) -> Iterator[tuple[str, bytes]]:
    wanted = {int(inode, 16) for inode in inodes}
    while pending and wanted:
        directory = pending.pop()
        with suppress(cephfs.ObjectNotFound, cephfs.NotDirectory):
            for entry in entries_in(client, directory):
                path = os.path.join(directory, entry.d_name)
                if entry.d_ino in wanted:
                    yield f"{entry.d_ino:x}", path
                elif descends and entry.is_dir() and path != DELETED:
                    pending.append(path)


def links_to(client: Any, inodes: set[str]) -> list[tuple[str, bytes]]:
    """A walk misses a directory that is moved meanwhile, so an inode counts as deleted only if two walks miss it."""
    found = list(walk(client, inodes, [b"/"], descends=True))
    return [*found, *walk(client, inodes - {inode for inode, _ in found}, [b"/"], descends=True)]


@admin.with_mount()
def find(client: Any, request: Request) -> dict[str, list[str]]:
    """The paths of each inode, as they were before `rename`. An inode that only snapshots have is left out."""
    paths: dict[str, list[str]] = {}
    for inode, path in sorted(links_to(client, set(request["inodes"]))):
        paths.setdefault(inode, []).append(os.fsdecode(path).removesuffix(DAMAGED_SUFFIX))
    return paths


@admin.with_mount(writes=True)
def rename(client: Any, request: Request) -> object:
    """Gives the links that `find` has listed the suffix, and replaces no other file. Idempotent."""
    planned = Counter(link["inode"] for link in request["links"])
    directories = {os.path.dirname(os.fsencode(link["path"])) for link in request["links"]}
    links = set(walk(client, planned, list(directories), descends=False))
    moved = planned - Counter(inode for inode, _ in links)
    suffix = DAMAGED_SUFFIX.encode()
    for inode, path in sorted(links.union(links_to(client, set(moved)))):
        directory, name = os.path.split(path)
        if name.endswith(suffix):
            continue
        if len(name) > LONGEST_STEM_BYTES or name + suffix in names_in(client, directory):
            name = f"{name[:LONGEST_STEM_BYTES].decode(errors='ignore')}.{inode}".encode()
        client.rename(path, os.path.join(directory, name + suffix))
    return {}
