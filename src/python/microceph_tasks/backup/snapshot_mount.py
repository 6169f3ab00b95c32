"""Takes the place of ceph-fuse while restic reads a snapshot of CephFS.

ceph-fuse lets the kernel cache nothing, so each system call costs one request for each component of its path. A
snapshot cannot change, so this mount sends all attributes with a directory's listing, and lets the kernel keep them.

It shows what ceph-fuse shows, so that a backup through either can be the parent of a backup through the other. Only the
access time differs: CephFS does not maintain one, and restic stores no creation time, so it holds the creation time.
"""

from __future__ import annotations

import ctypes
import errno
import itertools
import os
import signal
import struct
import threading
from collections.abc import Generator
from typing import NamedTuple

from ..ceph.libcephfs import Session, Status
from ..runner import Request
from . import fuse

THREADS = 6
# ceph-fuse puts this number into the inode numbers of the first snapshot that it sees (`make_fake_ino`).
SNAPSHOT_TAG = 2 << 48
BLOCK_BYTES = 4 * 1024 * 1024
# Longer lists and values of extended attributes are read when restic asks for them.
PREFETCHED_BYTES = 256
# The key under which a node stores the names of its extended attributes.
NAMES = b""


class Node(NamedTuple):
    parent: int
    path: bytes
    attributes: bytes
    extended: dict[bytes, bytes]

    @property
    def name(self) -> bytes:
        return self.path.rpartition(b"/")[2]


def attributes_of(one: Status) -> bytes:
    major, minor = divmod(one.device, 1 << 20)
    device = (minor & 0xFF | major << 8 | (minor & ~0xFF) << 12) & 0xFFFF_FFFF
    times = (one.btime, one.mtime, one.ctime, one.btime_ns, one.mtime_ns, one.ctime_ns)
    rest = (one.mode, one.links, one.uid, one.gid, device, BLOCK_BYTES)
    return fuse.ATTRIBUTES.pack(one.inode | SNAPSHOT_TAG, one.size, one.blocks, *times, *rest)


class Listing:
    """Reads a directory only as far as the kernel asks, because taking a sample lists only its beginning."""

    def __init__(self, unread: Generator[Node, None, None]) -> None:
        self._unread, self._read = unread, list[Node]()
        self._error: OSError | None = None

    def at(self, index: int) -> Node | None:
        """An error is repeated, so that it never looks like the end of the directory."""
        try:
            self._read += itertools.islice(self._unread, max(0, index + 1 - len(self._read)))
        except OSError as error:
            self._error = error
        if self._error is not None:
            raise self._error
        return self._read[index] if index < len(self._read) else None

    def close(self) -> None:
        self._unread.close()


class SnapshotMount(fuse.Mount):
    """Each entry that is sent to the kernel gets a new node ID, so one FORGET ends that node."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._nodes = {fuse.ROOT: Node(fuse.ROOT, b"", attributes_of(session.status(b"/")), {})}
        self._listings: dict[int, Listing] = {}
        self._numbers = itertools.count(fuse.ROOT + 1)
        # The directory that was listed last, preceded by its listed ancestors.
        self._walk: list[Node] = []
        self._walking = threading.Lock()
        super().__init__(session.mount_point)

    def answer(self, operation: int, node: int, body: bytes) -> bytes | int:
        if operation in (fuse.FORGET, fuse.BATCH_FORGET):
            batch = (one for (one,) in struct.iter_unpack("=Q8x", body[8:]))
            for forgotten in [node] if operation == fuse.FORGET else batch:
                self._nodes.pop(forgotten, None)
            return b""
        try:
            return self._answer(operation, node, body)
        except OSError as error:
            return error.errno or errno.EIO

    def _answer(self, operation: int, node: int, body: bytes) -> bytes | int:
        if operation in (fuse.LISTXATTR, fuse.GETXATTR):
            return self._extended(self._nodes[node], body[8:-1], struct.unpack_from("=I", body)[0])
        if operation == fuse.READ:
            handle, offset, count = fuse.READ_REQUEST.unpack_from(body)
            return self._filled(count, "read", handle, after=(ctypes.c_int64(offset),))
        if operation == fuse.OPEN:
            return fuse.opened(self._session.call("open", self._nodes[node].path, os.O_RDONLY | os.O_NOFOLLOW, 0))
        if operation == fuse.RELEASE:
            self._session.call("close", fuse.handle_in(body))
            return b""
        if operation == fuse.OPENDIR:
            handle = next(self._numbers)
            self._listings[handle] = self._list(node)
            return fuse.opened(handle)
        if operation == fuse.READDIRPLUS:
            return self._page(*fuse.READ_REQUEST.unpack_from(body))
        if operation == fuse.RELEASEDIR:
            self._listings.pop(fuse.handle_in(body)).close()
            return b""
        if operation == fuse.LOOKUP:
            path = self._nodes[node].path + b"/" + body[:-1]
            child = Node(node, path, attributes_of(self._session.status(path)), {})
            return fuse.entry(self._register(child), child.attributes)
        if operation == fuse.GETATTR:
            return fuse.CACHED + self._nodes[node].attributes
        if operation == fuse.READLINK:
            return self._filled(os.sysconf("SC_PAGESIZE"), "readlink", self._nodes[node].path)
        return errno.ENOSYS

    def _filled(self, size: int, function: str, *before: object, after: tuple[object, ...] = ()) -> bytes:
        """Calls a function that takes a buffer with its size, and returns the number of bytes in that buffer."""
        buffer = ctypes.create_string_buffer(size)
        return ctypes.string_at(buffer, self._session.call(function, *before, buffer, ctypes.c_size_t(size), *after))

    def _register(self, node: Node) -> int:
        number = next(self._numbers)
        self._nodes[number] = node
        return number

    def _list(self, number: int) -> Listing:
        directory = self._nodes[number]
        # The memory stays bounded, because the kernel forgets each directory that the walk has left.
        with self._walking:
            while self._walk and not (directory.path + b"/").startswith(self._walk[-1].path + b"/"):
                left = self._walk.pop()
                self.evict(left.parent, left.name)
            self._walk.append(directory)
        return Listing(
            Node(number, directory.path + b"/" + name, attributes_of(status), self._prefetch(inode))
            for name, status, inode in self._session.entries(directory.path or b"/")
        )

    def _prefetch(self, inode: ctypes.c_void_p) -> dict[bytes, bytes]:
        buffer, size, user = ctypes.create_string_buffer(PREFETCHED_BYTES), ctypes.c_size_t(), self._session.user
        extended: dict[bytes, bytes] = {}
        try:
            self._session.call("ll_listxattr", inode, buffer, ctypes.c_size_t(len(buffer)), ctypes.byref(size), user)
            extended[NAMES] = buffer.raw[: size.value]
            for name in extended[NAMES].split(b"\0")[:-1]:
                extended[name] = self._filled(PREFETCHED_BYTES, "ll_getxattr", inode, name, after=(user,))
        except OSError:
            # The missing values are read again for restic, which then gets any error for the right file.
            pass
        return extended

    def _page(self, handle: int, offset: int, size: int) -> bytes:
        listing, page = self._listings[handle], bytearray()
        while (node := listing.at(offset)) is not None:
            number, offset = next(self._numbers), offset + 1
            record = fuse.listed_entry(number, node.attributes, node.name, offset)
            if len(page) + len(record) > size:
                break
            self._nodes[number] = node
            page += record
        return bytes(page)

    def _extended(self, node: Node, name: bytes, size: int) -> bytes | int:
        """With a size of 0, the kernel asks only for the length."""
        value = node.extended.get(name)
        if value is None:
            call = ("llistxattr", node.path) if name == NAMES else ("lgetxattr", node.path, name)
            value = self._filled(self._session.call(*call, None, ctypes.c_size_t(0)) + 1, *call)
        if size == 0:
            return struct.pack("=I4x", len(value))
        return value if len(value) <= size else errno.ERANGE


def serve(_request: Request) -> None:
    """Serves until the directory is unmounted, or until SIGTERM. Every later access to the mount fails."""
    session = Session()
    try:
        mount = SnapshotMount(session)
        failures: list[Exception | None] = []

        def stop(error: Exception | None) -> None:
            failures.append(error)
            mount.abort()
            mount.ended.set()

        # SIGTERM is no failure. It replaces the unmount if restic's ssh, which outlives restic, keeps the mount busy.
        signal.signal(signal.SIGTERM, lambda *_: stop(None))
        mount.start(THREADS, stop)
        mount.ended.wait()
        if failures and failures[0] is not None:
            raise failures[0]
    finally:
        session.close()
