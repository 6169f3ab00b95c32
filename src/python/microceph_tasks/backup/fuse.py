"""Shows the parts of an image or a bucket to restic as a read-only file system, `ROOT/DIRECTORY/DIRECTORY/PART`.

It speaks the kernel's FUSE protocol (linux/fuse.h, version 7.31), of which restic needs only a few requests. A FUSE
library would be a further dependency in every kind of installation.
"""

import contextlib
import ctypes
import errno
import functools
import itertools
import os
import stat
import struct
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from .streams import IS_SNAP

LOOKUP, FORGET, GETATTR, OPEN, READ, RELEASE, INIT = 1, 2, 3, 14, 15, 18, 26
OPENDIR, RELEASEDIR, INTERRUPT, BATCH_FORGET, READDIRPLUS = 27, 29, 36, 42, 44
DO_READDIRPLUS, PARALLEL_DIROPS, MAX_PAGES = 1 << 13, 1 << 18, 1 << 22
DIRECT_IO = 1
CLONE_NEWNS, MS_REC, MS_PRIVATE, MS_SLAVE, MNT_FORCE = 0x20000, 0x4000, 0x40000, 0x80000, 1
READ_ONLY_NO_SUID_NO_DEVICES = 1 | 2 | 4

REQUEST = struct.Struct("=IIQQ16x")
REPLY = struct.Struct("=IiQ")
ATTRIBUTES = struct.Struct("=6Q5I20x")
READ_REQUEST = struct.Struct("=QQI")
CACHE_SECONDS = 86_400
ROOT = 1


class Part(NamedTuple):
    name: str
    size: int
    mtime: int
    # A positive number that changes whenever the contents do. restic sees it as the inode number.
    stamp: int
    # The contents. If their length differs from `size`, the next backup reads them again.
    read: Callable[[], Iterator[bytes]]


class Unreadable(Exception):
    """One part cannot be read, but the others can."""


class OpenPart:
    def __init__(self, part: Part) -> None:
        self._blocks = part.read()
        self._block = memoryview(b"")
        self._position = 0

    def read(self, offset: int, count: int) -> bytes:
        if offset != self._position:
            raise OSError("restic did not read a part from its beginning to its end")
        while not self._block:
            block = next(self._blocks, None)
            if block is None:
                break
            self._block = memoryview(block)
        data, self._block = bytes(self._block[:count]), self._block[count:]
        self._position += len(data)
        return data


def attributes_of(part: Part | None) -> bytes:
    """A directory's attributes are constant, so that restic stores an unchanged directory only once."""
    if part is None:
        return ATTRIBUTES.pack(1, 0, 0, 0, 0, 0, 0, 0, 0, stat.S_IFDIR | 0o700, 1)
    times = [part.mtime] * 3 + [part.stamp % 10**9] * 3
    return ATTRIBUTES.pack(part.stamp, part.size, 0, *times, stat.S_IFREG | 0o600, 1)


def entry_of(node: int, part: Part | None) -> bytes:
    return struct.pack("=4Q8x", node, 0, CACHE_SECONDS, CACHE_SECONDS) + attributes_of(part)


def checked(result: int) -> None:
    if result != 0:
        raise OSError(f"could not mount a FUSE file system: {os.strerror(ctypes.get_errno())}")


def unshare_mounts() -> None:
    """Makes later mounts private to this thread and to what it starts. They end with those processes."""
    libc = ctypes.CDLL(None, use_errno=True)
    checked(libc.unshare(CLONE_NEWNS))
    # The snap may not use private propagation. Slave propagation also hides new mounts from other processes.
    checked(libc.mount(None, b"/", None, ctypes.c_ulong(MS_REC | (MS_SLAVE if IS_SNAP else MS_PRIVATE)), None))


class PartsMount:
    """A node's ID encodes its position, so the memory does not grow with the number of parts."""

    def __init__(self, path: str, directories: Sequence[str], parts_in: Callable[[str], list[Part]]) -> None:
        self._directories = directories
        self._parts_in = functools.lru_cache(64)(parts_in)
        self._children: dict[int, list[tuple[str, int]]] = {ROOT: []}
        groups = itertools.groupby(enumerate(directories, 1), lambda one: one[1].partition("/")[0])
        for node, (name, group) in enumerate(groups, ROOT + 1):
            self._children[ROOT].append((name, node))
            self._children[node] = [(inner.partition("/")[2], index << 32) for index, inner in group]
        self._open: dict[int, OpenPart] = {}
        self._handles = itertools.count(1)
        self._libc = ctypes.CDLL(None, use_errno=True)
        self._path = os.fsencode(path)
        self._device = os.open("/dev/fuse", os.O_RDWR)
        options = f"fd={self._device},rootmode=40000,user_id={os.geteuid()},group_id={os.getegid()}".encode()
        flags = ctypes.c_ulong(READ_ONLY_NO_SUID_NO_DEVICES)
        checked(self._libc.mount(b"microceph", self._path, b"fuse.microceph", flags, options))

    def start(self, threads: int, on_failure: Callable[[Exception], None]) -> None:
        """Every access to the mount waits until this has been called."""
        for _ in range(threads):
            threading.Thread(target=self._serve, args=(on_failure,), daemon=True).start()

    def abort(self) -> None:
        """Fails all requests, including those that wait for Ceph."""
        self._libc.umount2(self._path, MNT_FORCE)

    def _serve(self, on_failure: Callable[[Exception], None]) -> None:
        while True:
            try:
                request = os.read(self._device, 65_536)
            except OSError:
                return
            _, operation, unique, node = REQUEST.unpack_from(request)
            if operation in (FORGET, BATCH_FORGET, INTERRUPT):
                continue
            try:
                answer = self._answer(operation, node, request[REQUEST.size :])
            except Unreadable:
                answer = errno.EIO
            except Exception as error:
                on_failure(error)
                answer = errno.EIO
            code, body = (-answer, b"") if isinstance(answer, int) else (0, answer)
            # The kernel has forgotten the request if restic has ended.
            with contextlib.suppress(OSError):
                os.writev(self._device, [REPLY.pack(REPLY.size + len(body), code, unique), body])

    def _part(self, node: int) -> Part | None:
        directory, index = divmod(node, 1 << 32)
        return self._parts_in(self._directories[directory - 1])[index - 1] if directory and index else None

    def _entries(self, node: int) -> list[tuple[str, int]]:
        if node in self._children:
            return self._children[node]
        parts = self._parts_in(self._directories[(node >> 32) - 1])
        return [(part.name, node + index) for index, part in enumerate(parts, 1)]

    def _listing(self, node: int, offset: int, size: int) -> bytes:
        listing = b""
        for position, (name, child) in enumerate(self._entries(node)[offset:], offset + 1):
            part, encoded = self._part(child), name.encode()
            kind = (stat.S_IFDIR if part is None else stat.S_IFREG) >> 12
            record = entry_of(child, part) + struct.pack("=QQII", child, position, len(encoded), kind) + encoded
            record += bytes(-len(record) % 8)
            if len(listing) + len(record) > size:
                break
            listing += record
        return listing

    def _answer(self, operation: int, node: int, body: bytes) -> bytes | int:
        """The reply, or the number of an error."""
        if operation == INIT:
            flags = DO_READDIRPLUS | PARALLEL_DIROPS | MAX_PAGES
            return struct.pack("=4I4xIIH34x", 7, 31, 0, flags, 4096, 1, 256)
        if operation == LOOKUP:
            child = dict(self._entries(node)).get(os.fsdecode(body.rstrip(b"\0")))
            return errno.ENOENT if child is None else entry_of(child, self._part(child))
        if operation == GETATTR:
            return struct.pack("=Q8x", CACHE_SECONDS) + attributes_of(self._part(node))
        if operation == OPENDIR:
            return bytes(16)
        if operation == READDIRPLUS:
            return self._listing(node, *READ_REQUEST.unpack_from(body)[1:])
        if operation == OPEN and (part := self._part(node)) is not None:
            handle = next(self._handles)
            self._open[handle] = OpenPart(part)
            return struct.pack("=QI4x", handle, DIRECT_IO)
        if operation == READ:
            handle, offset, count = READ_REQUEST.unpack_from(body)
            return self._open[handle].read(offset, count)
        if operation == RELEASE:
            self._open.pop(struct.unpack_from("=Q", body)[0], None)
        return b"" if operation in (RELEASE, RELEASEDIR) else errno.ENOSYS
