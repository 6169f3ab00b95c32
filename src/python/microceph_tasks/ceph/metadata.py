"""Sets owners and extended attributes, and creates special files and links, on the mount that is the current directory.

The snap may not give a file to another user, change the access list of another user's file, or create a device node.
There, a second Ceph client asks the metadata server for these changes. It identifies each file by inode number, because
another client could replace a path.

That client is a process of its own, so that it closes its session even if its caller is killed. A session that is left
open would block other clients' files for a minute.
"""

from __future__ import annotations

import ctypes
import fcntl
import functools
import json
import os
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from .creation_times import restore_below
from .libcephfs import MOUNT, STATX, Session, Status

IS_CONFINED = MOUNT is not None and os.environ.get("SNAP_NAME") == "microceph"
# FUSE reports this inode number for the root of every mount.
MOUNT_ROOT = 1
# From cephfs/libcephfs.h and cephfs/ceph_ll_client.h.
SETATTR_UID_AND_GID = 2 | 4
CLOSE_SECONDS = 60


def chown(where: int | str, uid: int, gid: int, *, follow_symlinks: bool = True) -> None:
    if not IS_CONFINED:
        os.chown(where, uid, gid, follow_symlinks=follow_symlinks)
        return
    status = os.stat(where, follow_symlinks=follow_symlinks)
    if (status.st_uid, status.st_gid) != (uid, gid):
        request_change(status, "chown", uid, gid)


def set_attribute(where: int | str, name: str, value: bytes | None, *, follow_symlinks: bool = True) -> None:
    """The value None removes the attribute."""
    if IS_CONFINED and not name.startswith("user."):
        status = os.stat(where, follow_symlinks=follow_symlinks)
        request_change(status, "set_attribute", name, None if value is None else value.hex())
    elif value is None:
        os.removexattr(where, name, follow_symlinks=follow_symlinks)
    else:
        os.setxattr(where, name, value, follow_symlinks=follow_symlinks)


def mknod(directory: int, name: str, mode: int, device: int) -> None:
    if IS_CONFINED and (stat.S_ISCHR(mode) or stat.S_ISBLK(mode)):
        request_change(os.fstat(directory), "mknod", name, mode, device)
    else:
        os.mknod(name, mode, device, dir_fd=directory)


def link(directory: int, name: str, new_directory: int, new_name: str) -> None:
    try:
        os.link(name, new_name, src_dir_fd=directory, dst_dir_fd=new_directory, follow_symlinks=False)
    except PermissionError:
        if not IS_CONFINED:
            raise
        # The kernel protects another user's special and set-user-ID files from being linked (fs.protected_hardlinks).
        status = os.stat(name, dir_fd=directory, follow_symlinks=False)
        request_change(os.fstat(new_directory), "link", new_name, status.st_ino)


def restore_creation_times(tree: str, source: str | None = None) -> None:
    """The paths are relative to the current directory. Only this change uses the second client outside the snap."""
    if MOUNT is not None:
        request_change(os.stat("."), "creation_times", tree, source)


def confirm_changes() -> None:
    """Raises OSError unless Ceph has stored all changes of the second client, whose end nobody waits for."""
    if client_process.cache_info().currsize > 0:
        request_change(os.stat("."), "confirm")


@functools.lru_cache(maxsize=None)
def client_process() -> subprocess.Popen[bytes]:
    """It keeps neither the mount nor the caller's output open."""
    environment = {**os.environ, "MICROCEPH_TASK_REQUEST": "{}"}
    command = [sys.executable, sys.argv[0], "ceph.metadata:serve"]
    pipe, nowhere = subprocess.PIPE, subprocess.DEVNULL
    return subprocess.Popen(command, cwd="/", env=environment, stdin=pipe, stdout=pipe, stderr=nowhere)


def request_change(status: os.stat_result, *change: object) -> None:
    if status.st_dev != os.stat(".").st_dev:
        raise OSError("the file is not in the mounted file system")
    process = client_process()
    assert process.stdin is not None and process.stdout is not None
    process.stdin.write(json.dumps([status.st_ino, *change]).encode() + b"\n")
    process.stdin.flush()
    failure = json.loads(process.stdout.readline() or '"its process has ended"')
    if failure is not None:
        raise OSError(f"Ceph's client could not change a file's metadata: {failure}")


class Client(Session):
    def __init__(self) -> None:
        super().__init__()
        self._locked = self.call("open", b"/", os.O_RDONLY | os.O_DIRECTORY, 0)
        self._lock()

    def _lock(self) -> None:
        """Fails after an eviction (see writing_client.py)."""
        with suppress(BlockingIOError):
            self.call("flock", self._locked, fcntl.LOCK_SH | fcntl.LOCK_NB, ctypes.c_uint64(1))

    def _confirm(self, _directory: ctypes.c_void_p) -> None:
        self.call("sync_fs")
        self._lock()

    def change(self, number: int, action: str, *arguments: object) -> None:
        with self._inode(number) as inode:
            getattr(self, f"_{action}")(inode, *arguments)

    def _creation_times(self, _directory: ctypes.c_void_p, tree: str, source: str | None) -> None:
        base = f"/{self.directory}/"
        restore_below(self, os.fsencode(base + tree), None if source is None else os.fsencode(base + source))

    @contextmanager
    def _inode(self, number: int) -> Iterator[ctypes.c_void_p]:
        inode = ctypes.c_void_p()
        if number == MOUNT_ROOT:
            self.call("ll_lookup_root", ctypes.byref(inode))
        else:
            self.call("ll_lookup_inode", ctypes.c_uint64(number), ctypes.byref(inode))
        try:
            yield inode
        finally:
            self.call("ll_put", inode)

    def _link(self, directory: ctypes.c_void_p, name: str, number: int) -> None:
        with self._inode(number) as inode:
            self.call("ll_link", inode, directory, os.fsencode(name), self.user)

    def _chown(self, inode: ctypes.c_void_p, uid: int, gid: int) -> None:
        status = STATX.pack(*Status(uid=uid, gid=gid))
        self.call("ll_setattr", inode, status, SETATTR_UID_AND_GID, self.user)

    def _set_attribute(self, inode: ctypes.c_void_p, name: str, value: str | None) -> None:
        if value is None:
            self.call("ll_removexattr", inode, os.fsencode(name), self.user)
        else:
            data = bytes.fromhex(value)
            self.call("ll_setxattr", inode, os.fsencode(name), data, ctypes.c_size_t(len(data)), 0, self.user)

    def _mknod(self, directory: ctypes.c_void_p, name: str, mode: int, device: int) -> None:
        inode, status = ctypes.c_void_p(), ctypes.create_string_buffer(STATX.size)
        node = (os.fsencode(name), mode, ctypes.c_uint64(device))
        self.call("ll_mknod", directory, *node, ctypes.byref(inode), status, 0, 0, self.user)
        self.call("ll_put", inode)


def serve(_request: object) -> None:
    """The client's process. It answers each change with null or with an error, until its caller has ended."""
    client = None
    try:
        for line in sys.stdin:
            failure = None
            try:
                client = client or Client()
                client.change(*json.loads(line))
            except OSError as error:
                failure = str(error)
            print(json.dumps(failure), flush=True)
    finally:
        signal.alarm(CLOSE_SECONDS)
        if client is not None:
            client.close()
