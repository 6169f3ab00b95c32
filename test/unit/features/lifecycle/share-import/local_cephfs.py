"""The part of the binding `cephfs` that an import uses, on a local directory."""

import builtins
import errno
import os
from collections.abc import Callable
from datetime import datetime
from types import SimpleNamespace
from typing import Any


class Error(Exception):
    pass


class OSError(Error):
    def __init__(self, number: int | None) -> None:
        self.errno = number


ERRORS = {
    number: type(errno.errorcode[number], (OSError,), {})
    for number in (errno.ENOENT, errno.EEXIST, errno.ENODATA, errno.ENOTDIR, errno.ENOTEMPTY, errno.EAGAIN)
}
ObjectNotFound, ObjectExists, NoData, NotDirectory, ObjectNotEmpty, WouldBlock = ERRORS.values()
AT_SYMLINK_NOFOLLOW, CEPH_SETATTR_BTIME = 0x100, 512


def lstat(path: bytes) -> SimpleNamespace:
    status = os.lstat(path)
    mtime = datetime.fromtimestamp(int(status.st_mtime))
    return SimpleNamespace(st_mode=status.st_mode, st_size=status.st_size, st_mtime=mtime)


def setxattr(file: bytes | int, name: str, value: bytes, _flags: int) -> None:
    os.setxattr(file, name.replace("trusted.", "user."), value)


CALLS: dict[str, Callable[..., Any]] = {
    "lstat": lstat,
    "opendir": os.scandir,
    "readdir": lambda entries: next((SimpleNamespace(d_name=one.name) for one in entries), None),
    "read": lambda file, offset, size: os.pread(file, size, offset),
    "write": os.pwrite,
    "getxattr": lambda *_: b"0",
    "lgetxattr": lambda path, name, _size=0: os.getxattr(path, name.replace("trusted.", "user.")),
    # No system call sets a creation time.
    "setattrx": lambda path, status, *_: os.setxattr(path, "user.created", b"%d" % status["btime"].timestamp()),
    **dict.fromkeys(("setxattr", "lsetxattr", "fsetxattr"), setxattr),
    **dict.fromkeys(("lutimes", "futimens"), os.utime),
    **dict.fromkeys(("fsync", "sync_fs", "flock", "umask", "conf_set", "shutdown"), lambda *_: None),
}


class LibCephFS:
    def __init__(self, **_: object) -> None:
        self._root = b""

    def mount(self, mount_root: bytes, **_: object) -> None:
        self._root = mount_root

    def __getattr__(self, name: str) -> Callable[..., Any]:
        def call(*arguments: Any) -> Any:
            count = 2 if name == "rename" else 1
            paths = [self._root + one if isinstance(one, bytes) else one for one in arguments[:count]]
            try:
                return (CALLS.get(name) or getattr(os, name))(*paths, *arguments[count:])
            except builtins.OSError as error:
                raise ERRORS.get(error.errno, OSError)(error.errno) from error

        return call
