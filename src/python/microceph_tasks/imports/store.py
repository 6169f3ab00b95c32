"""Stores the files of an import in the share. A file gets its name only when it is durable and has been read back."""

from __future__ import annotations

import errno
import hashlib
import itertools
import os
import stat
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timezone
from typing import Any, NamedTuple

import cephfs

from ..runner import Refusal
from ..shares.files import child, names_in, status_of
from ..shares.names import as_unicode, with_suffix
from ..shares.repaired import mark_repaired
from .receipts import Receipt, attribute_of, attributes_of, receipt_of

BLOCK_BYTES = 4 * 1024**2
# CephFS stores the seconds of a time in 32 bits.
LATEST_TIME = 2**32 - 1
ASIDE_NAME = "trusted.microceph.import-aside"


class Conflict(Exception):
    """The share has a file that the import may not replace."""


class Staged(NamedTuple):
    path: bytes
    descriptor: int
    size: int
    sha256: str


def storable_time(mtime: float) -> tuple[float, float]:
    return (min(max(mtime, 0), LATEST_TIME),) * 2


def creation(seconds: float) -> tuple[dict[str, datetime], int]:
    """The arguments of `setattrx` that set the creation time."""
    return {"btime": datetime.fromtimestamp(storable_time(seconds)[0], timezone.utc)}, cephfs.CEPH_SETATTR_BTIME


def numbered(name: str, number: int) -> str:
    return with_suffix(as_unicode(name), f" ({number})")


class Store:
    def __init__(self, client: Any, request: dict[str, Any], stopped: threading.Event) -> None:
        self._client = client
        self._stopped = stopped
        # Backups leave out a directory with this prefix.
        self._staging = child(b"/", f".microceph-restore-import-{request['id']}")
        self._file_mode, self._directory_mode = (0o744, 0o755) if request["hasOneOwner"] else (0o766, 0o777)
        self._replaced_name = time.strftime("Replaced by import %Y-%m-%d %H.%M.%S")
        # The name of the directory with the replaced files, if there are any.
        self.replaced: str | None = None
        client.umask(0)

    def __enter__(self) -> Store:
        """A run that was killed may have moved a database without its journal, so this run uses the same directory."""
        self._follows_interruption = self.is_directory(self._staging)
        with suppress(cephfs.ObjectExists):
            self._client.mkdir(self._staging, 0o700)
        self._empty_staging()
        earlier = self.attribute(self._staging, ASIDE_NAME)
        if earlier is not None and self.is_directory(b"/" + earlier):
            self.replaced = self._replaced_name = earlier.decode()
        else:
            self._replaced_name = self.free_name(b"/", self._replaced_name, "{} ({})".format)
            self.set_attributes(self._staging, {ASIDE_NAME: self._replaced_name.encode()})
        return self

    def __exit__(self, *_: object) -> None:
        # After an eviction, the directory stays as a sign of the interruption.
        self._client.require_session()
        with suppress(cephfs.ObjectNotFound):
            self._empty_staging()
            self._client.rmdir(self._staging)

    def _empty_staging(self) -> None:
        for name in names_in(self._client, self._staging):
            self._client.unlink(os.path.join(self._staging, name))

    def _status(self, path: bytes) -> Any:
        try:
            return status_of(self._client, path)
        except cephfs.OSError as error:
            if error.errno not in (errno.ENOTDIR, errno.ENAMETOOLONG):
                raise
            return None

    def is_directory(self, path: bytes) -> bool:
        return (status := self._status(path)) is not None and stat.S_ISDIR(status.st_mode)

    def size_of(self, path: bytes) -> int:
        """Zero unless the path is a file."""
        status = self._status(path)
        return int(status.st_size) if status is not None and stat.S_ISREG(status.st_mode) else 0

    def free_name(self, directory: bytes, name: str, number: Callable[[str, int], str] = numbered) -> str:
        names = itertools.chain([name], (number(name, count) for count in itertools.count(2)))
        return next(one for one in names if self._status(child(directory, one)) is None)

    def receipt(self, path: bytes) -> Receipt | None:
        return receipt_of(self._client, path)

    def attribute(self, path: bytes, name: str) -> bytes | None:
        return attribute_of(self._client, path, name)

    def set_attributes(self, path: bytes, attributes: dict[str, bytes]) -> None:
        for name, value in attributes.items():
            self._client.lsetxattr(path, name, value, 0)

    def make_directory(self, path: bytes) -> None:
        with suppress(cephfs.ObjectExists):
            self._client.mkdir(path, self._directory_mode)

    def make_directories(self, path: bytes) -> None:
        """libcephfs's own function for this never returns after some errors."""
        if path != b"/":
            self.make_directories(os.path.dirname(path))
            self.make_directory(path)

    def set_time(self, directory: bytes, mtime: float) -> None:
        status = status_of(self._client, directory)
        if status is not None and int(status.st_mtime.timestamp()) != int(storable_time(mtime)[0]):
            self._client.lutimes(directory, storable_time(mtime))

    def repair_time(self, path: bytes, mtime: int) -> bool:
        """When a session ends abruptly, Ceph dates its last files by their data, although their times were stored."""
        if self._follows_interruption:
            self._client.lutimes(path, storable_time(mtime))
        return self._follows_interruption

    def set_creation(self, path: bytes, seconds: float) -> None:
        self._client.setattrx(path, *creation(seconds), cephfs.AT_SYMLINK_NOFOLLOW)

    def _require_running(self) -> None:
        if self._stopped.is_set():
            raise Refusal("CANCELLED", "the import was stopped")

    def digest(self, blocks: Iterable[bytes]) -> str:
        checksum = hashlib.sha256()
        for block in blocks:
            self._require_running()
            checksum.update(block)
        return checksum.hexdigest()

    def _blocks(self, descriptor: int, size: int) -> Iterator[bytes]:
        for offset in range(0, size, BLOCK_BYTES):
            yield self._client.read(descriptor, offset, min(BLOCK_BYTES, size - offset))

    def digest_of(self, path: bytes) -> str | None:
        """None if the name is free."""
        if (status := self._status(path)) is None:
            return None
        if not stat.S_ISREG(status.st_mode):
            raise Conflict("the share has a folder or a link with this name")
        descriptor = self._client.open(path, os.O_RDONLY | os.O_NOFOLLOW)
        try:
            return self.digest(self._blocks(descriptor, self._client.fstat(descriptor).st_size))
        finally:
            self._client.close(descriptor)

    @contextmanager
    def staged(self, blocks: Iterable[bytes], on_written: Callable[[int], None] = lambda _: None) -> Iterator[Staged]:
        """Writes a hidden file, which is deleted unless `publish` is called. Blocks of zeros become holes."""
        client, path = self._client, child(self._staging, uuid.uuid4().hex)
        descriptor = client.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, self._file_mode)
        try:
            checksum, size, end = hashlib.sha256(), 0, 0
            for block in blocks:
                self._require_running()
                checksum.update(block)
                if block != bytes(len(block)):
                    end = size + client.write(descriptor, block, size)
                size += len(block)
                on_written(len(block))
            if end < size:
                client.ftruncate(descriptor, size)
            # The client has no cache, so this reads what the OSDs have stored.
            if self.digest(self._blocks(descriptor, size)) != checksum.hexdigest():
                raise Refusal("IMPORT_INCOMPLETE", "the cluster returned other data than the import had written")
            yield Staged(path, descriptor, size, checksum.hexdigest())
        except BaseException:
            with suppress(cephfs.Error):
                client.unlink(path)
            raise
        finally:
            client.close(descriptor)

    def seal(self, staged: Staged, receipt: Receipt, mtime: float, attributes: dict[str, bytes]) -> None:
        for name, value in {**attributes, **attributes_of(receipt)}.items():
            self._client.fsetxattr(staged.descriptor, name, value, 0)
        self._client.futimens(staged.descriptor, storable_time(mtime))
        self._client.fsync(staged.descriptor, 0)
        self._client.require_session()

    def publish(self, staged: Staged, target: bytes, replaces: bool = False) -> None:
        (self._client.rename if replaces else self.rename)(staged.path, target)

    def rename(self, path: bytes, target: bytes) -> None:
        if self._status(target) is not None:
            raise Conflict("the share has a different file with this name")
        self._client.rename(path, target)

    def respell(self, path: bytes, target: bytes) -> None:
        """Without the mark, a restore of an older snapshot would bring the earlier spelling back as a second file."""
        mark_repaired(self._client)
        self.rename(path, target)

    def _make_aside(self, directory: bytes) -> bytes:
        aside = child(b"/", self._replaced_name) + directory.rstrip(b"/")
        self.make_directories(aside)
        self.replaced = self._replaced_name
        return aside

    def move_aside(self, paths: list[bytes]) -> None:
        """Moves the files that still exist, in this order."""
        for path in paths:
            if self._status(path) is not None:
                aside = self._make_aside(os.path.dirname(path))
                self._client.rename(path, child(aside, self.free_name(aside, os.fsdecode(os.path.basename(path)))))

    def move_empty_directory(self, path: bytes) -> bool:
        """Returns false if the directory is not empty."""
        with suppress(cephfs.ObjectNotEmpty, cephfs.ObjectNotFound):
            if not names_in(self._client, path):
                self._make_aside(path)
                self._client.rmdir(path)
                return True
        return False
