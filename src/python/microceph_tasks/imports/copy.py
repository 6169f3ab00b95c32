"""Copies the items of a walk into the share, many files at a time."""

from __future__ import annotations

import errno
import os
import threading
import time
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial

import cephfs

from ..runner import Refusal, send
from ..shares.names import MAX_NAME_BYTES
from ..snapshots.names import FORK_PREFIX
from . import apple_double
from .report import Report
from .sources import STREAM_PREFIX, STREAM_SUFFIX, Entry, Path, Source, read_whole
from .store import BLOCK_BYTES, Conflict, Store
from .walk import Directory, File, Omission, Receipt, Walk, version_of

# A small file waits five times for the disks, which store concurrent changes together.
WORKERS = 32
# More large files at a time would only use memory, and make the source's disk seek.
LARGE_FILES = 4
LARGE_BYTES = 1024**2
QUEUE_LENGTH = 1024
# CephFS limits the attributes of one file to 64 KiB.
MAX_ATTRIBUTE_BYTES = 63 * 1024
# These errors concern one file. Any other error of the cluster ends the import.
FILE_ERRORS = (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.ENAMETOOLONG, errno.EFBIG, errno.ERANGE)


class ChangedFile(OSError):
    """A file differs from what its directory listed."""


class Copy:
    def __init__(self, source: Source, walk: Walk, store: Store, report: Report, stopped: threading.Event) -> None:
        self._source, self._walk, self._store, self._report, self._stopped = source, walk, store, report, stopped
        self._large_files = threading.Semaphore(LARGE_FILES)
        self._lock = threading.Lock()
        self._reported_at = 0.0
        self.counts = {"files": 0, "bytes": 0, "unchanged": 0}

    def run(self) -> None:
        queue: deque[Future[None]] = deque()
        pool = ThreadPoolExecutor(WORKERS)
        try:
            for task in self._tasks(pool):
                queue.append(task)
                while len(queue) > QUEUE_LENGTH or (queue and queue[0].done()):
                    queue.popleft().result()
                if self._stopped.is_set():
                    raise Refusal("CANCELLED", "the import was stopped")
            for task in queue:
                task.result()
        except BaseException:
            self._stopped.set()
            raise
        finally:
            pool.shutdown(cancel_futures=True)

    def _tasks(self, pool: ThreadPoolExecutor) -> Iterator[Future[None]]:
        directory: Directory | None = None
        unfinished: list[Future[None]] = []
        for item in self._walk.items():
            if isinstance(item, Omission):
                self._report.omitted(item)
            elif isinstance(item, File) and item.state == "unchanged":
                self._count("unchanged", 1)
            elif isinstance(item, File):
                unfinished.append(pool.submit(self._import, item))
                yield unfinished[-1]
            else:
                yield pool.submit(self._finish, directory, unfinished)
                directory, unfinished = item, []
                self._begin(item)
        yield pool.submit(self._finish, directory, unfinished)

    def _begin(self, directory: Directory) -> None:
        """The subdirectories are created now, because each would change this directory's time later."""
        if directory.is_renamed:
            self._report.renamed(directory.path, directory.target)
        if directory.mtime is None:
            self._store.make_directories(directory.target)
        for path in directory.subdirectories:
            self._store.make_directory(path)

    def _finish(self, directory: Directory | None, files: list[Future[None]]) -> None:
        """Workers take tasks in order, so all of these files are already being copied."""
        for file in files:
            file.result()
        if directory is not None and directory.mtime is not None:
            self._store.set_time(directory.target, directory.mtime)

    def _count(self, name: str, amount: int) -> None:
        with self._lock:
            self.counts[name] += amount
            if time.monotonic() - self._reported_at >= 1:
                self._reported_at = time.monotonic()
                send(progress={"copied": self.counts})

    def _import(self, file: File) -> None:
        try:
            with self._large_files if file.entry.size > LARGE_BYTES else nullcontext():
                self._walk.patiently(partial(self._compare if file.state == "unknown" else self._copy, file))
        except Conflict as error:
            self._report.omitted(Omission(file.path, str(error), True))
        except OSError as error:
            self._report.omitted(Omission(file.path, f"it cannot be read: {error.strerror or error}", True))
        except cephfs.OSError as error:
            if error.errno not in FILE_ERRORS:
                raise
            self._report.omitted(Omission(file.path, f"it cannot be stored: {os.strerror(error.errno)}", True))

    def _blocks(self, path: Path, entry: Entry) -> Iterator[bytes]:
        """Raises OSError at the end, unless the blocks are one whole version of the file."""
        size = 0
        with self._source.open(path) as reader:
            # A read allocates as much memory as it asks for.
            while block := reader.read(min(BLOCK_BYTES, entry.size + 1)):
                size += len(block)
                yield block
                if size > entry.size:
                    break
        if size != entry.size or version_of(self._source.entry(path)) != version_of(entry):
            raise ChangedFile("it was changed while it was being copied")

    def _compare(self, file: File) -> None:
        sha256 = self._store.digest(self._blocks(file.path, file.entry))
        if file.imported_sha256 is None:
            if sha256 != self._store.digest_of(file.target):
                raise Conflict("the share has a different file with this name")
            self._store.adopt(file.target, Receipt(file.origin, version_of(file.entry), sha256))
        elif sha256 != file.imported_sha256:
            self._copy(file._replace(state="changed"))
            return
        self._count("bytes", file.entry.size)
        self._count("unchanged", 1)

    def _copy(self, file: File) -> None:
        try:
            self._copy_version(file)
        except ChangedFile:
            self._copy_version(file._replace(entry=self._source.entry(file.path)))
        self._count("files", 1)
        if file.is_renamed:
            self._report.renamed(file.path, file.target)

    def _copy_version(self, file: File) -> None:
        if file.state == "changed":
            self._store.require_replaceable(file.target, file.origin)
        streams = self._streams(file)
        with self._store.staged(self._blocks(file.path, file.entry), partial(self._count, "bytes")) as staged:
            # The fork comes first, because a later run does not look at a file that has arrived.
            is_whole = self._store_fork(file, streams.pop(apple_double.RESOURCE_STREAM, b""))
            attributes = {STREAM_PREFIX + name + STREAM_SUFFIX: data + b"\0" for name, data in streams.items() if data}
            if sum(len(name) + len(data) for name, data in attributes.items()) > MAX_ATTRIBUTE_BYTES:
                self._report.omitted(Omission(file.path, "only its alternate data streams, which exceed 64 KiB", True))
                attributes, is_whole = {}, False
            # Without the source's version, every later run tries again and reports the loss.
            receipt = Receipt(file.origin, version_of(file.entry) if is_whole else "partial", staged.sha256)
            self._store.publish(staged, file.target, receipt, file.entry.mtime, attributes)

    def _streams(self, file: File) -> dict[str, bytes]:
        streams: dict[str, bytes] = {}
        for sidecar in reversed(file.sidecars):
            with self._source.open(sidecar) as reader:
                streams.update(apple_double.streams_in(read_whole(reader)) or {})
        streams.update(self._source.streams(file.path))
        # The file `._NAME` is copied like any other file, and Samba finds the resource fork in it.
        if any(sidecar[:-1] == file.path[:-1] for sidecar in file.sidecars):
            streams.pop(apple_double.RESOURCE_STREAM, None)
        return streams

    def _store_fork(self, file: File, fork: bytes) -> bool:
        """Returns false if the share lacks the fork."""
        if not fork:
            return True
        directory, name = os.path.split(file.target)
        name = FORK_PREFIX.encode() + name
        try:
            if len(name) > MAX_NAME_BYTES:
                raise Conflict("the name is too long")
            with self._store.staged([apple_double.file_with(fork)]) as staged:
                receipt = Receipt(file.origin, "fork", staged.sha256)
                self._store.publish(staged, os.path.join(directory, name), receipt, file.entry.mtime, {})
        except Conflict as error:
            self._report.omitted(Omission(file.path, f"only its resource fork, because {error}", True))
            return False
        return True
