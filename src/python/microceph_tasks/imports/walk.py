"""Walks the source of an import beside the share, and decides what happens to each entry. It changes nothing."""

from __future__ import annotations

import hashlib
import os
import re
import stat
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, TypeVar, Union

import cephfs

from ..runner import Refusal
from ..shares.files import child, names_in, status_of
from ..shares.names import usable_names
from ..snapshots.names import FORK_PREFIX, Naming
from .sources import Entry, Path, Source

# The directories in which NAS systems and desktops keep thumbnails, deleted files, snapshots and indexes.
INTERNAL = re.compile(
    r"@eaDir|@tmp|@sharebin|#recycle|#snapshot|@Recycle|@Recently-Snapshot|\.@__thumb|\.zfs|\.snapshots?|\.recycle"
    r"|\.AppleDouble|\.AppleDB|\.AppleDesktop|Network Trash Folder|\.Trashes|\.Trash-\d+|\.Spotlight-V100|\.fseventsd"
    r"|\.TemporaryItems|\$RECYCLE\.BIN|\$Recycle\.Bin|System Volume Information|lost\+found"
    r"|MicroCeph Recycle Bin|\.microceph-restore-.*"
)
# Synology's and Netatalk's directories also hold the resource fork of each file NAME, under these names.
FORK_DIRECTORIES = {"@eaDir": "{}@SynoResource", ".AppleDouble": "{}"}
# Samba shows such a name if Windows could not use the real one. Many real names end with a digit, such as PROGRA~1.
SCRAMBLED = re.compile(r"[0-9A-Z_$-]{6}~(?:(?P<letter>[A-Z])|[0-9])(?:\.[^a-z.]{1,3})?")
# An SMB server can show a symbolic link to a parent directory as an endless tree.
MAX_DEPTH = 100
ATTEMPTS = 3
OUTAGE_SECONDS = 120
RECEIPT = "trusted.microceph.imported"

Result = TypeVar("Result")


class Receipt(NamedTuple):
    """Stored with each imported file, so that a later run can tell a change at the source from one in the share."""

    # Identifies the source together with the file's path in it.
    origin: str
    # The size and modification time that the file had at the source.
    version: str
    sha256: str


def version_of(entry: Entry) -> str:
    return f"{entry.size}/{round(entry.mtime * 1000)}"


class File(NamedTuple):
    path: Path
    entry: Entry
    target: bytes
    is_renamed: bool
    origin: str
    # "new", "unchanged", "changed" at the source, or "unknown" until the contents have been compared.
    state: str
    # The AppleDouble files that belong to this file.
    sidecars: list[Path]
    # The checksum in the receipt, if the file is compared with an earlier import.
    imported_sha256: str | None = None


class Directory(NamedTuple):
    """All files of the directory follow this item before the next `Directory` does."""

    path: Path
    target: bytes
    mtime: float | None
    is_renamed: bool
    subdirectories: list[bytes]
    is_new: bool = False


class Omission(NamedTuple):
    path: Path
    reason: str
    # True if the share lacks a user's file because of it.
    is_loss: bool


Item = Union[File, Directory, Omission]


class Walk:
    def __init__(self, client: Any, source: Source, request: dict[str, Any], stopped: threading.Event) -> None:
        self._client = client
        self._source = source
        self._stopped = stopped
        self._naming = Naming.of(request["naming"])
        self._compares_all = request["checksum"]
        self._identity = request["identity"]
        self._is_smb = request["source"]["kind"] == "smb"
        self.start: Path = tuple(request["folder"])
        self.destination = self._find_destination(request["to"])

    def _find_destination(self, typed: list[str]) -> bytes:
        path = b"/"
        for name in typed:
            usable = usable_names([name], self._naming)[name]
            path = child(path, self._existing(path).get(self._naming.key(usable), usable))
            status = status_of(self._client, path)
            if status is not None and not stat.S_ISDIR(status.st_mode):
                raise Refusal("IMPORT_REFUSED", "the destination in the share is a file, and not a folder")
        return path

    def _existing(self, directory: bytes) -> dict[str, str]:
        try:
            names = [os.fsdecode(name) for name in names_in(self._client, directory)]
        except cephfs.ObjectNotFound:
            return {}
        return {**{self._naming.key(name): name for name in sorted(names)}, **{f"/{name}": name for name in names}}

    def patiently(self, read: Callable[[], Result]) -> Result:
        """Repeats a read that fails. Raises OSError if only this read fails, and Refusal if the whole source does."""
        for _ in range(ATTEMPTS - 1):
            try:
                return read()
            except OSError:
                self.require_source(OUTAGE_SECONDS)
        return read()

    def require_source(self, patience_seconds: float) -> None:
        """An empty directory counts as a failure, because that is what remains of a disk that is not mounted."""
        end = time.monotonic() + patience_seconds
        while True:
            try:
                if self._source.entries(self.start):
                    return
                reason = "it contains no files"
            except OSError as error:
                reason = str(error)
            if time.monotonic() >= end or self._stopped.wait(5):
                raise Refusal("IMPORT_SOURCE_FAILED", reason)

    def items(self) -> Iterator[Item]:
        pending = [Directory(self.start, self.destination, None, False, [])]
        while pending:
            directory = pending.pop()
            try:
                entries = self.patiently(lambda: self._source.entries(directory.path))  # noqa: B023
                sidecars = self._sidecars(directory.path, entries)
            except OSError as error:
                yield Omission(directory.path, f"the folder cannot be read: {error}", True)
                continue
            items = list(self._items_in(directory, entries, sidecars))
            below = [one for one in items if isinstance(one, Directory)]
            yield directory._replace(subdirectories=[one.target for one in below])
            yield from (one for one in items if not isinstance(one, Directory))
            pending += reversed(below)

    def _sidecars(self, directory: Path, entries: list[Entry]) -> set[Path]:
        found = {(*directory, one.name) for one in entries if one.kind == "file" and one.name.startswith(FORK_PREFIX)}
        for name in (one.name for one in entries if one.kind == "directory" and one.name in FORK_DIRECTORIES):
            inside = self.patiently(lambda: self._source.entries((*directory, name)))  # noqa: B023
            found.update((*directory, name, one.name) for one in inside if one.kind == "file")
        return found

    def _items_in(self, directory: Directory, entries: list[Entry], sidecars: set[Path]) -> Iterator[Item]:
        def is_internal(entry: Entry) -> bool:
            return entry.kind == "directory" and INTERNAL.fullmatch(entry.name) is not None

        names = usable_names(
            (one.name for one in entries if one.kind != "other" and not is_internal(one)), self._naming
        )
        existing = self._existing(directory.target)
        for entry in sorted(entries):
            path = (*directory.path, entry.name)
            if entry.kind == "other":
                yield Omission(path, "it is a symbolic link or a special file", False)
            elif is_internal(entry):
                if entry.name not in FORK_DIRECTORIES:
                    yield Omission(path, "it is an internal folder of the other system", False)
            else:
                if self._is_smb and (scrambled := SCRAMBLED.fullmatch(entry.name)):
                    reason = "only its real name, which the server seems to hide from SMB; an import by SSH brings it"
                    yield Omission(path, reason, scrambled["letter"] is not None)
                name = names[entry.name]
                present = existing.get(f"/{name}") or existing.get(self._naming.key(name))
                target = child(directory.target, present or name)
                status = None if present is None else status_of(self._client, target)
                is_renamed = name != entry.name and status is None
                if entry.kind == "directory":
                    yield self._directory(Directory(path, target, entry.mtime, is_renamed, []), status)
                else:
                    own = [(*directory.path, FORK_PREFIX + entry.name)]
                    own += [
                        (*directory.path, where, form.format(entry.name)) for where, form in FORK_DIRECTORIES.items()
                    ]
                    origin = hashlib.sha256(os.fsencode("/".join((self._identity, *path)))).hexdigest()[:16]
                    found = [one for one in own if one in sidecars]
                    yield self._file(File(path, entry, target, is_renamed, origin, "new", found), status)

    @staticmethod
    def _directory(directory: Directory, status: Any) -> Item:
        if len(directory.path) > MAX_DEPTH:
            return Omission(directory.path, f"it is more than {MAX_DEPTH} folders deep", True)
        if status is not None and not stat.S_ISDIR(status.st_mode):
            return Omission(directory.path, "the share has a file with this folder's name", True)
        return directory._replace(is_new=status is None)

    def _file(self, file: File, status: Any) -> Item:
        if status is None:
            return file
        if not stat.S_ISREG(status.st_mode):
            return Omission(file.path, "the share has a folder or a link with this name", True)
        receipt = receipt_of(self._client, file.target)
        if receipt is not None and receipt.origin == file.origin:
            if receipt.version != version_of(file.entry):
                return file._replace(state="changed")
            return file._replace(state="unknown" if self._compares_all else "unchanged", imported_sha256=receipt.sha256)
        if status.st_size == file.entry.size:
            return file._replace(state="unknown")
        return Omission(file.path, "the share has a different file with this name", True)


def receipt_of(client: Any, path: bytes) -> Receipt | None:
    try:
        return Receipt(*client.lgetxattr(path, RECEIPT).decode().split(" "))
    except (cephfs.NoData, cephfs.ObjectNotFound):
        return None
