"""Calls libcephfs directly, because Ceph's Python bindings lack inodes, nanoseconds and listings with attributes."""

from __future__ import annotations

import ctypes
import json
import os
import struct
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, NamedTuple

# Describes the private mount that the task runs in (see cephfs-mount.ts).
MOUNT = os.environ.get("MICROCEPH_CEPHFS_CLIENT")

# From cephfs/libcephfs.h and cephfs/ceph_ll_client.h.
STATX = struct.Struct("=8x3IH2x3Q8xQ8q8x")
STATX_ALL, AT_SYMLINK_NOFOLLOW = 0x1FFF, 0x100
DIRENT_BYTES, DIRENT_NAME_OFFSET = 280, 19
# libcephfs takes EPERM, by which a metadata server rejects a client, for the end of a directory. A lookup of this name
# confirms the end: the client answers it by itself only after a complete listing, and otherwise asks the server.
ABSENT_NAME = b".microceph-end-of-listing"


class Status(NamedTuple):
    links: int = 0
    uid: int = 0
    gid: int = 0
    mode: int = 0
    inode: int = 0
    size: int = 0
    blocks: int = 0
    device: int = 0
    atime: int = 0
    atime_ns: int = 0
    ctime: int = 0
    ctime_ns: int = 0
    mtime: int = 0
    mtime_ns: int = 0
    btime: int = 0
    btime_ns: int = 0


class Session:
    """A session that is left open would block other clients' files for a minute, so call `close`."""

    def __init__(self) -> None:
        mount = json.loads(MOUNT or "")
        self.mount_point = f"{mount['base']}/root"
        self.directory: str = mount["directory"]
        self._library = ctypes.CDLL("libcephfs.so.2")
        self._mount = ctypes.c_void_p()
        self._library.ceph_create(ctypes.byref(self._mount), mount["user"].encode())
        self.call("conf_read_file", os.fsencode(mount["conf"]))
        options = {"keyfile": f"{mount['base']}/key", "client_fs": mount["fs"], "client_acl_type": "posix_acl"}
        fixed = {"client_mount_timeout": "30", "client_snapdir": ".snap", "admin_socket": ""}
        # By default, Ceph formats several log messages for each call, and keeps them in memory.
        quiet = {"log_to_file": "false", "debug_client": "0/0"}
        for name, value in {**options, **fixed, **quiet}.items():
            self.call("conf_set", name.encode(), os.fsencode(value))
        self.call("mount", os.fsencode(mount["root"]))
        self.call("umask", 0)
        self._library.ceph_mount_perms.restype = ctypes.c_void_p
        self.user = ctypes.c_void_p(self._library.ceph_mount_perms(self._mount))

    def close(self) -> None:
        self.call("unmount")

    def call(self, function: str, *arguments: Any) -> int:
        result = getattr(self._library, f"ceph_{function}")(self._mount, *arguments)
        if result < 0:
            raise OSError(-result, f"{function}: {os.strerror(-result)}")
        return result

    def status(self, path: bytes) -> Status:
        status = ctypes.create_string_buffer(STATX.size)
        self.call("statx", path, status, STATX_ALL, AT_SYMLINK_NOFOLLOW)
        return Status(*STATX.unpack(status))

    def entries(self, path: bytes) -> Iterator[tuple[bytes, Status, ctypes.c_void_p]]:
        """The names in a directory, each with its status and its inode, which is valid until the next name."""
        directory, inode = ctypes.c_void_p(), ctypes.c_void_p()
        dirent, status = ctypes.create_string_buffer(DIRENT_BYTES), ctypes.create_string_buffer(STATX.size)
        self.call("opendir", path, ctypes.byref(directory))
        try:
            while self.call("readdirplus_r", directory, dirent, status, STATX_ALL, 0, ctypes.byref(inode)):
                try:
                    name = dirent.raw[DIRENT_NAME_OFFSET:].partition(b"\0")[0]
                    if name not in (b".", b".."):
                        yield name, Status(*STATX.unpack(status)), inode
                finally:
                    self.call("ll_put", inode)
        finally:
            self.call("closedir", directory)
        with suppress(FileNotFoundError):
            self.status(os.path.join(path, ABSENT_NAME))
