"""Stores the files of an import in the share. A file gets its name only when it is durable and has been read back."""

from __future__ import annotations

import hashlib
import os
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple

import cephfs

from ..runner import Refusal
from ..shares.files import child, names_in, status_of
from .walk import RECEIPT, Receipt, receipt_of

BLOCK_BYTES = 4 * 1024**2
# CephFS stores the seconds of a time in 32 bits.
LATEST_TIME = 2**32 - 1


class Conflict(Exception):
    """The share has a file that the import may not replace."""


class Staged(NamedTuple):
    path: bytes
    descriptor: int
    size: int
    sha256: str


def storable_time(mtime: float) -> tuple[float, float]:
    return (min(max(mtime, 0), LATEST_TIME),) * 2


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
        self._remove_staging()
        self._client.mkdir(self._staging, 0o700)
        return self

    def __exit__(self, *_: object) -> None:
        self._remove_staging()

    def _remove_staging(self) -> None:
        with suppress(cephfs.ObjectNotFound):
            for name in names_in(self._client, self._staging):
                self._client.unlink(os.path.join(self._staging, name))
            self._client.rmdir(self._staging)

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

    def digest_of(self, path: bytes) -> str:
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

    def require_replaceable(self, target: bytes, origin: str) -> Receipt | None:
        """Only a file that this import has stored, and that nobody has changed since, may be replaced."""
        if status_of(self._client, target) is None:
            return None
        receipt = receipt_of(self._client, target)
        if receipt is None or receipt.origin != origin:
            raise Conflict("the share has a different file with this name")
        if self.digest_of(target) != receipt.sha256:
            raise Conflict("it was changed both at the source and in the share")
        return receipt

    def publish(
        self, staged: Staged, target: bytes, receipt: Receipt, mtime: float, attributes: dict[str, bytes]
    ) -> None:
        for name, value in {**attributes, RECEIPT: " ".join(receipt).encode()}.items():
            self._client.fsetxattr(staged.descriptor, name, value, 0)
        self._client.futimens(staged.descriptor, storable_time(mtime))
        self._client.fsync(staged.descriptor, 0)
        earlier = self.require_replaceable(target, receipt.origin)
        # Another disk at the same path looks like the same source, so the earlier file may be its only copy.
        if earlier is not None and earlier.sha256 != receipt.sha256:
            kept = child(b"/", self._replaced_name) + target
            self.make_directories(os.path.dirname(kept))
            self._client.rename(target, kept)
            self.replaced = self._replaced_name
        self._client.rename(staged.path, target)

    def adopt(self, target: bytes, receipt: Receipt) -> None:
        """Records that a file in the share equals the source's file, so that no later run has to compare them."""
        self._client.lsetxattr(target, RECEIPT, " ".join(receipt).encode(), 0)
