"""The list of the entries that an import has renamed or left out."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterator
from functools import partial
from typing import IO

from ..shares.files import child
from .sources import Path
from .store import BLOCK_BYTES, Store
from .walk import Omission, Receipt

EXAMPLES = 10


def readable(path: Path) -> str:
    """Shows control characters, and bytes that are not UTF-8, as escape sequences."""
    text = os.fsencode("/".join(path)).decode(errors="backslashreplace")
    return "".join(one if one >= " " else repr(one)[1:-1] for one in text)


class Report:
    """Only the counts and a few examples stay in memory."""

    def __init__(self, start: Path, lines: IO[bytes] | None = None) -> None:
        self._start = start
        self._lines = lines
        self._lock = threading.Lock()
        self._counts = {"renamed": 0, "skipped": 0, "missing": 0}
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

    def _add(self, kind: str, line: str) -> None:
        with self._lock:
            self._counts[kind] += 1
            if self._lines is not None:
                self._lines.write(f"{line}\r\n".encode(errors="replace"))

    def summary(self) -> dict[str, object]:
        examples = [{"path": self._shown(one.path), "reason": one.reason} for one in self._examples]
        return {**self._counts, "examples": examples}

    def store(self, store: Store, directory: bytes) -> str | None:
        """Stores the list in the share, unless it is empty. Returns the name of the file."""
        if self._lines is None or self._lines.tell() == 0:
            return None
        name = time.strftime("Import report %Y-%m-%d %H.%M.%S.txt")
        with store.staged(self._blocks(self._lines)) as staged:
            receipt = Receipt(os.urandom(8).hex(), "report", staged.sha256)
            store.publish(staged, child(directory, name), receipt, time.time(), {})
        return name

    @staticmethod
    def _blocks(lines: IO[bytes]) -> Iterator[bytes]:
        lines.seek(0)
        return iter(partial(lines.read, BLOCK_BYTES), b"")
