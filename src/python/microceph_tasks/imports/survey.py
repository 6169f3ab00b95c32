"""Reads the evidence of whether a directory of the source still has what was imported from it."""

from __future__ import annotations

import re
from collections.abc import Iterator

from ..shares.files import child
from .listing import Imported, Lister, Listing, is_internal
from .sources import Path
from .volumes import Volume

# An SMB server can show a symbolic link to a parent directory as an endless tree.
MAX_DEPTH = 100
# A majority of this many files ends a survey early.
DECISIVE_LEAD = 1000
# Programs create and delete these unasked: journals, locks, a desktop's files, and git's loose objects.
TRANSIENT = re.compile(
    r".*(-wal|-shm|-journal|\.lock|\.lck)|(~\$|\.~lock\.|\._).*|\.DS_Store|Thumbs\.db|desktop\.ini|[0-9a-f]{38,62}"
)


def survey(lister: Lister, path: Path, target: bytes, includes_gone: bool = True) -> Iterator[tuple[Imported, Listing]]:
    """The files that were imported below a directory from the volume that is there now."""
    # Only a directory that the source lacks has a volume here, which is its parent's.
    pending: list[tuple[Path, bytes, Volume | None]] = [(path, target, None)]
    while pending:
        path, target, volume = pending.pop()
        try:
            listing = lister.read(path, target) if volume is None else lister.beside(path, target, volume, [])
        except OSError:
            # The walk reports this directory.
            continue
        for one in {(one.receipt[:3], one.receipt.series): one for one in listing.imported}.values():
            if one.receipt.volume in ("", listing.volume.label) and one.receipt.version not in ("folder", "tags"):
                yield one, listing
        folders = {place: name for name, place in listing.names.items() if listing.entries[name].kind == "directory"}
        for place, stored in listing.stored.items():
            if stored.kind != "directory" or is_internal(place, stored.kind) or len(path) > MAX_DEPTH:
                continue
            if place in folders:
                pending.append(((*path, folders[place]), child(target, place), None))
            elif includes_gone:
                pending.append(((*path, place), child(target, place), listing.volume))
