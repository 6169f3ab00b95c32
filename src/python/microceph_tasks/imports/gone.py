"""Finds the imported files that the source no longer shows, and checks whether the source has really deleted them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import Any

from ..shares.files import child
from .companions import FORK, FORMS, grouped
from .items import Gone, GoneDirectory, Past
from .listing import Imported, Lister, Listing, is_internal
from .recognition import CAMERA_NAME, Recognition
from .sources import Path

# An SMB server can show a symbolic link to a parent directory as an endless tree.
MAX_DEPTH = 100
NOT_REQUESTED = "it stays in the share"
OTHER_DISK = "it stays, because it came from a disk that is not mounted there now"
EMPTY_FOLDER = "it stays, because its folder has no files at the source, where a disk may not be mounted"
OTHER_USER = "it stays, because another user has imported it, who may see more files"
HIDDEN = "it stays, because the source does not confirm that it was deleted"
PROTECTED = "it stays, because it came from a camera's card or from several sources"
EDITED = "it stays, because it or a file that belongs to it was changed in the share"


def past_of(listing: Listing, imported: Imported, address: str) -> Past:
    _, receipt, stored, is_on_file = imported
    *folders, name = [*address.split("/"), *receipt.path]
    # Even the same card has other pictures under the same names after it was emptied.
    is_from_card = "DCIM" in map(str.upper, folders) and CAMERA_NAME.fullmatch(name) is not None
    is_shared = receipt.is_shared or (not is_on_file and stored is not None and stored.receipt is not None)
    target = child(listing.target, receipt.name if stored is None else stored.name)
    return Past(target, receipt, stored, is_shared or is_from_card)


def beside_database(journal: Gone, database: Past) -> Gone:
    """An earlier version has replaced databases without their journals. Such a journal moves aside unasked."""
    _, last, stored, _ = journal.files["{}"]
    if journal.obstacle != NOT_REQUESTED or last is None or last.volume or stored is None or database.stored is None:
        return journal
    return journal._replace(obstacle=None) if stored.mtime <= database.stored.mtime else journal


class GoneFinder:
    """Searches one directory of the source, and those of its subdirectories that only the share has."""

    def __init__(self, lister: Lister, recognition: Recognition, request: dict[str, Any], top: Listing) -> None:
        self._lister, self._recognition, self._request, self._top = lister, recognition, request, top
        self._has_files: bool | None = None

    def files(self, claimed: set[str]) -> Iterator[Gone]:
        """`claimed` has the names in the share that belong to entries of the source."""
        return self._files(self._top, claimed, None)

    def directory(self, name: str) -> Iterator[Gone | GoneDirectory]:
        if self._recognition.knows(self._top.volume):
            yield from self._directory(self._top, name, cache(partial(self._is_deleted, "directory")))

    def _directory(
        self, parent: Listing, name: str, is_deleted: Callable[[str], bool]
    ) -> Iterator[Gone | GoneDirectory]:
        if is_internal(name, "directory") or len(parent.path) > MAX_DEPTH:
            return
        stored = parent.stored[name]
        own = next((one for one in parent.imported if one.stored is stored and one.is_on_file), None)
        path = (*parent.path, name) if own is None else own.receipt.path
        listing = self._lister.beside(path, child(parent.target, name), parent.volume, [])
        moves = own is not None and own.receipt.version == "folder" and self._obstacle(own, is_deleted) is None
        searches: list[Iterator[Gone | GoneDirectory]] = [self._files(listing, set(), is_deleted)]
        for one in listing.stored.values():
            if one.kind == "directory":
                searches.append(self._directory(listing, one.name, is_deleted))
        for search in searches:
            for item in search:
                moves = moves or isinstance(item, GoneDirectory) or item.obstacle is None
                yield item
        if moves:
            yield GoneDirectory(path, listing.target, not listing.stored)

    def _files(self, listing: Listing, claimed: set[str], is_deleted: Callable[[str], bool] | None) -> Iterator[Gone]:
        found: dict[str, Imported] = {}
        for one in listing.imported:
            if one.stored is None or one.stored.kind != "file" or one.stored.name in claimed:
                continue
            is_own = self._recognition.recognises(one.receipt, listing.volume)
            if is_own or listing is not self._top or self._is_hollow():
                found.setdefault(one.stored.name, one)
        for name in grouped(found):
            files = {"{}": past_of(listing, found[name], self._request["identity"])}
            for form in FORMS:
                if (stored := listing.find(form.format(name))) is None or stored.name in claimed:
                    continue
                if stored.name in found:
                    files[form] = past_of(listing, found[stored.name], self._request["identity"])
                else:
                    last = stored.receipt if form == FORK else None
                    files[form] = Past(child(listing.target, stored.name), last, stored)
            obstacle = self._obstacle(found[name], is_deleted or partial(self._is_deleted, "file"))
            reason = {"keep": PROTECTED, "edited": EDITED}.get(files["{}"].decide(None))
            yield Gone(found[name].receipt.path, files, reason or obstacle)

    def _obstacle(self, imported: Imported, is_deleted: Callable[[str], bool]) -> str | None:
        receipt, volume = imported.receipt, self._top.volume
        if not self._recognition.recognises(receipt, volume):
            return OTHER_DISK
        if receipt.user not in ("", self._recognition.user):
            return OTHER_USER
        # git empties the directories of its loose references, which would otherwise override the packed ones.
        is_in_git = any(name.endswith(".git") for name in self._top.path[:-1]) or "refs" in self._top.path
        if not (volume.is_native and receipt.volume) and not is_in_git and self._is_hollow():
            return EMPTY_FOLDER
        if not self._request["movesDeleted"]:
            return NOT_REQUESTED
        return None if is_deleted(receipt.path[len(self._top.path)]) else HIDDEN

    def _is_hollow(self) -> bool:
        """What remains of a disk that is not mounted is at most a tree of empty directories."""
        if self._has_files is None:
            self._has_files = self._finds_file(self._top.path)
        return not self._has_files

    def _finds_file(self, path: Path) -> bool:
        try:
            entries = list(self._top.entries.values()) if path == self._top.path else self._lister.entries(path)
        except OSError:
            # The walk reports this directory.
            return False
        below = (one.name for one in entries if one.kind == "directory" and not is_internal(one.name, one.kind))
        return any(one.kind == "file" for one in entries) or (
            len(path) < MAX_DEPTH and any(self._finds_file((*path, name)) for name in below)
        )

    def _is_deleted(self, kind: str, name: str) -> bool:
        """A server can leave out of a listing what the user may not read, so this asks for the entry by its name."""
        source, path = self._lister.source, (*self._top.path, name)
        try:
            if name in self._top.entries or "host" not in self._request["source"]:
                return source.entry(path).kind not in (kind, "other")
            if kind == "directory":
                source.entries(path)
                return False
            with source.open(path):
                return False
        except OSError as error:
            return isinstance(error, FileNotFoundError)
