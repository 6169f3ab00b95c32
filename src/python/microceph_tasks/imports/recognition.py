"""Recognises the source of an earlier import. An address does not suffice, because disks and users take turns at it.

The imports from one source form a series. A source continues a series if it still has one of its files unchanged.
"""

from __future__ import annotations

import re
import secrets
from collections.abc import Iterator
from typing import Any

from ..shares.files import child
from .companions import JOURNALS
from .listing import Imported, Lister, Listing
from .receipts import Receipt, hash_of, version_of
from .volumes import HOME_SHARES, Volume

# Cameras number their files, and begin again on an empty card.
CAMERA_NAME = re.compile(r"[A-Z_]{0,4}\d{4,8}\.\w{3,4}", re.IGNORECASE)


class Recognition:
    def __init__(self, lister: Lister, source: dict[str, Any]) -> None:
        self._lister = lister
        self._is_server = "host" in source
        self._is_home = self._is_server and source["root"].lower() in HOME_SHARES
        self.user = hash_of(source["user"].lower()) if self._is_server else ""
        # Each set contains pairs of a volume's label and a series.
        self._proven: set[tuple[str, str]] = set()
        self._plausible: set[tuple[str, str]] = set()
        self._doubted: set[tuple[str, str]] = set()
        self._continued: dict[str, str | None] = {}
        self._new_series = secrets.token_hex(4)
        self._survey = self._directories()

    def recognises(self, receipt: Receipt, volume: Volume) -> bool:
        if receipt.volume not in ("", volume.label):
            return False
        while (volume.label, receipt.series) not in self._proven and next(self._survey, False):
            pass
        return (volume.label, receipt.series) in self._proven

    def knows(self, volume: Volume) -> bool:
        """Whether an earlier import from this source has stored files in the destination."""
        while volume.label not in self._continued:
            proven = [series for label, series in self._proven if label == volume.label]
            if proven or not next(self._survey, False):
                self._continued[volume.label] = min(proven, default=None)
        return self._continued[volume.label] is not None

    def series(self, volume: Volume) -> str:
        """The series of the receipts of earlier versions is the empty string."""
        return (self._continued[volume.label] or "") if self.knows(volume) else self._new_series

    def _directories(self) -> Iterator[bool]:
        """Each step reads one directory that both sides have. The first few steps usually answer all questions."""
        pending = [(self._lister.start, self._lister.destination)]
        while pending:
            try:
                listing = self._lister.read(*pending.pop())
            except OSError:
                # The walk reports this directory.
                continue
            for one in listing.imported:
                if one.receipt.volume in ("", listing.volume.label):
                    self._weigh(one, listing)
            for name, usable in listing.names.items():
                stored = listing.stored.get(usable)
                if stored is not None and stored.kind == listing.entries[name].kind == "directory":
                    pending.append(((*listing.path, name), child(listing.target, usable)))
            yield True
        # Every file of a small source can change. It then counts as the same source if it has lost no name.
        self._proven |= self._plausible - self._doubted
        yield True

    def _weigh(self, imported: Imported, listing: Listing) -> None:
        entry, receipt = imported.entry, imported.receipt
        key, name = (listing.volume.label, receipt.series), receipt.path[-1]
        database = name.rpartition("-")[0]
        was_open = database in listing.entries and any(form.format(database) == name for form in JOURNALS)
        is_same_user = receipt.user == self.user if receipt.volume else not self._is_home
        if entry is not None and entry.size > 0 and version_of(entry) == receipt.version:
            self._proven.add(key)
        elif not was_open and (entry is None or CAMERA_NAME.fullmatch(name)):
            self._doubted.add(key)
        elif is_same_user and (was_open or self._is_server or (listing.volume.is_native and receipt.volume)):
            self._plausible.add(key)
