"""The list of the entries that an import has renamed or left out, or that differ between the source and the share."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator
from functools import partial
from typing import IO

from ..shares.files import child
from .companions import holds_transactions
from .gone import EMPTY_FOLDER, HIDDEN, OTHER_DISK, OTHER_USER
from .items import Directory, File, Gone, GoneDirectory, Group, Omission
from .receipts import Receipt
from .sources import Path
from .store import BLOCK_BYTES, Store

EXAMPLES = 10
# The kinds of differences, with the most important first. contract.ts explains them.
DIFFERENCES = {
    "edited": "changed in the share",
    "unseen": "not found at the source",
    "in_use": "in use at the source",
    "kept_both": "kept both",
    "gone": "gone from the source",
    "moved": "moved aside",
}


def readable(path: Path) -> str:
    """Shows control characters, and bytes that are not UTF-8, as escape sequences."""
    text = os.fsencode("/".join(path)).decode(errors="backslashreplace")
    return "".join(one if one >= " " else repr(one)[1:-1] for one in text)


def conflict_reason(file: File) -> str:
    if file.past.last is None or file.past.stored is None:
        return "the share has a different file with this name"
    return "it was changed both at the source and in the share"


class Report:
    """Only the counts and a few examples stay in memory."""

    def __init__(self, start: Path, lines: IO[bytes] | None = None) -> None:
        self._start = start
        self._lines = lines
        self._lock = threading.Lock()
        self._counts = {"renamed": 0, "skipped": 0, "missing": 0, **dict.fromkeys(DIFFERENCES, 0)}
        self._differences: list[tuple[int, Path, str]] = []
        self._examples: list[Omission] = []

    def _shown(self, path: Path) -> str:
        return readable(path[len(self._start) :]) or "."

    def renamed(self, path: Path, target: bytes) -> None:
        self._add("renamed", f"renamed: {self._shown(path)} is now {readable((os.fsdecode(target[1:]),))}")

    def omitted(self, omission: Omission) -> None:
        kind = "missing" if omission.is_loss else "skipped"
        self._add(kind, f"{kind}: {self._shown(omission.path)} ({omission.reason})")
        with self._lock:
            self._examples = sorted([*self._examples, omission], key=lambda one: not one.is_loss)[:EXAMPLES]

    def differs(self, kind: str, path: Path, reason: str) -> None:
        self._add(kind, f"{DIFFERENCES[kind]}: {self._shown(path)} ({reason})")
        example = (list(DIFFERENCES).index(kind), path, f"{DIFFERENCES[kind]}: {reason}")
        with self._lock:
            self._differences = sorted([*self._differences, example])[:EXAMPLES]

    def visited(self, directory: Directory) -> None:
        if directory.is_new and directory.receipt.name != directory.receipt.path[-1]:
            self.renamed(directory.receipt.path, directory.target)

    def edited(self, file: File) -> None:
        assert file.past.stored is not None
        sizes = f"it has {file.past.stored.size} bytes, and the source's file has {file.entry.size}"
        self.differs("edited", file.path, "its contents differ" if file.past.stored.size == file.entry.size else sizes)

    def kept_both(self, path: Path, target: bytes) -> None:
        self.differs("kept_both", path, f"this source's file is named {readable((os.fsdecode(target[1:]),))}")

    def gone(self, gone: Gone) -> None:
        is_unseen = gone.obstacle in (OTHER_DISK, OTHER_USER, EMPTY_FOLDER, HIDDEN)
        kind = "moved" if gone.obstacle is None else "unseen" if is_unseen else "gone"
        for past in gone.files.values():
            if past.last is not None and past.last.path:
                self.differs(kind, past.last.path, gone.obstacle or "the source no longer has it")

    def gone_directory(self, directory: GoneDirectory) -> None:
        if directory.was_empty:
            self.differs("moved", directory.path, "the source no longer has this empty folder")

    def check_group(self, group: Group) -> None:
        if group.was_numbered:
            self.kept_both(group.file.path, group.file.past.target)
        if any(holds_transactions(form, one.entry.size) for form, one in group.companions.items()):
            self.differs("in_use", group.file.path, "this database has a journal, so a program may have it open")

    def _add(self, kind: str, line: str) -> None:
        with self._lock:
            self._counts[kind] += 1
            if self._lines is not None:
                self._lines.write(f"{line}\r\n".encode(errors="replace"))

    def summary(self) -> dict[str, object]:
        examples = [{"path": self._shown(one.path), "reason": one.reason} for one in self._examples]
        counts = dict(self._counts)
        differences: dict[str, object] = {kind: counts.pop(kind) for kind in DIFFERENCES}
        differences["examples"] = [{"path": self._shown(path), "reason": why} for _, path, why in self._differences]
        return {**counts, "examples": examples, "differences": differences}

    def store(self, store: Store, directory: bytes) -> str | None:
        """Stores the list in the share, unless it is empty. Returns the name of the file."""
        if self._lines is None or self._lines.tell() == 0:
            return None
        name = store.free_name(directory, time.strftime("Import report %Y-%m-%d %H.%M.%S.txt"))
        with store.staged(self._blocks(self._lines)) as staged:
            receipt = Receipt(os.urandom(8).hex(), "report", staged.sha256)
            store.seal(staged, receipt, time.time(), {})
            store.publish(staged, child(directory, name))
        return name

    @staticmethod
    def _blocks(lines: IO[bytes]) -> Iterator[bytes]:
        lines.seek(0)
        return iter(partial(lines.read, BLOCK_BYTES), b"")
