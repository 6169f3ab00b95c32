"""Brings the resource fork, the Finder information and the tags of a file or a folder into the share."""

from __future__ import annotations

import os

from ..shares.names import MAX_NAME_BYTES
from ..snapshots.names import FORK_PREFIX
from . import apple_double
from .items import Omission
from .receipts import Receipt, hash_of
from .report import Report
from .sources import STREAM_PREFIX, STREAM_SUFFIX, Path, Source, read_whole
from .store import Conflict, Store

# CephFS limits the attributes of one file to 64 KiB, and the receipt needs some of that.
MAX_ATTRIBUTE_BYTES = 60 * 1024


def hashes_of(attributes: dict[str, bytes]) -> str:
    return " ".join(sorted(hash_of(name, data.hex()) for name, data in attributes.items()))


class Streams:
    def __init__(self, source: Source, store: Store, report: Report) -> None:
        self._source, self._store, self._report = source, store, report

    def read(self, path: Path, sidecars: list[Path]) -> tuple[dict[str, bytes] | None, bytes]:
        """The extended attributes, or None if they are too large, and the resource fork."""
        streams: dict[str, bytes] = {}
        for sidecar in reversed(sidecars):
            with self._source.open(sidecar) as reader:
                streams.update(apple_double.streams_in(read_whole(reader)) or {})
        streams.update(self._source.streams(path))
        fork = streams.pop(apple_double.RESOURCE_STREAM, b"")
        # The file `._NAME` is copied like any other file, and Samba finds the resource fork in it.
        if any(sidecar[:-1] == path[:-1] for sidecar in sidecars):
            fork = b""
        attributes = {STREAM_PREFIX + name + STREAM_SUFFIX: data + b"\0" for name, data in streams.items() if data}
        if sum(len(name) + len(data) for name, data in attributes.items()) > MAX_ATTRIBUTE_BYTES:
            self._report.omitted(Omission(path, "only its alternate data streams, which exceed 60 KiB", True))
            return None, fork
        return attributes, fork

    def update(self, path: Path, target: bytes, attributes: dict[str, bytes], last: str) -> str:
        """Updates an existing entry, and removes no stream. `last` and the result are a receipt's `streams`."""
        is_edited = False
        for name, data in attributes.items():
            present = self._store.attribute(target, name)
            if present == data:
                continue
            is_untouched = present is None or hashes_of({name: present}) in last
            if is_untouched and hashes_of({name: data}) not in last:
                self._store.set_attributes(target, {name: data})
            else:
                is_edited = True
        if is_edited:
            self._report.differs("edited", path, "only its tags or its Finder information")
        return hashes_of(attributes) or last

    def store_fork(self, owner: Receipt, target: bytes, fork: bytes, mtime: float) -> bool:
        """Returns false if the share lacks the fork."""
        if not fork:
            return True
        store, contents = self._store, [apple_double.file_with(fork)]
        directory, name = os.path.split(target)
        name = FORK_PREFIX.encode() + name
        path, receipt = os.path.join(directory, name), Receipt(owner.origin, "fork", store.digest(contents))
        try:
            if len(name) > MAX_NAME_BYTES:
                raise Conflict("the name is too long")
            present, last = store.digest_of(path), store.receipt(path)
            if present == receipt.sha256:
                return True
            if last is not None and last.sha256 == receipt.sha256:
                self._report.differs("edited", owner.path, "only its resource fork")
                return True
            if present is not None and (last is None or (last.origin, last.sha256) != (owner.origin, present)):
                raise Conflict("the share has a different one")
            with store.staged(contents) as staged:
                store.seal(staged, receipt, mtime, {})
                if present is not None:
                    store.move_aside([path])
                store.publish(staged, path)
        except Conflict as error:
            self._report.omitted(Omission(owner.path, f"only its resource fork, because {error}", True))
            return False
        return True
