"""Lists a directory of three files through a libcephfs that fails after the first, and prints each outcome."""

import ctypes
import errno
import json
import sys
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

sys.modules["cephfs"] = MagicMock(OSError=OSError, ObjectNotFound=FileNotFoundError)
from microceph_tasks.ceph.libcephfs import DIRENT_NAME_OFFSET, Session  # noqa: E402
from microceph_tasks.shares.files import names_in  # noqa: E402

FAULT = getattr(errno, sys.argv[1], 0)
NAMES = [b".", b"a"] if FAULT else [b".", b"a", b"b", b"c"]
errno_location = ctypes.CDLL(None).__errno_location
errno_location.restype = ctypes.POINTER(ctypes.c_int)


def look_up(path: bytes) -> None:
    """Only a rejected client fails from then on. Damaged metadata concerns only the listing."""
    if FAULT == errno.EPERM:
        raise OSError(FAULT, "rejected")
    if path != b"/d" or FAULT == errno.ESTALE:
        raise FileNotFoundError(errno.ENOENT, "missing")


def readdir(names: Iterator[bytes]) -> Any:
    if name := next(names, None):
        # A call that succeeds may leave anything in errno.
        errno_location()[0] = errno.EAGAIN
        return SimpleNamespace(d_name=name)
    if FAULT > errno.EPERM:
        errno_location()[0] = FAULT
    return None


class FailingSession(Session):
    def __init__(self) -> None:
        self._names = iter(NAMES)

    def call(self, function: str, *arguments: Any) -> int:
        if function == "statx":
            look_up(arguments[0])
        if function != "readdirplus_r":
            return 0
        if name := next(self._names, None):
            arguments[1].raw = bytes(DIRENT_NAME_OFFSET) + name + b"\0"
            return 1
        if FAULT > errno.EPERM:
            raise OSError(FAULT, "failed")
        return 0


def outcome(names: Callable[[], list[bytes]]) -> str:
    try:
        return b"".join(names()).decode()
    except OSError as error:
        return errno.errorcode[error.errno or 0]


binding = SimpleNamespace(opendir=lambda _: nullcontext(iter(NAMES)), readdir=readdir, lstat=look_up)
listings = [lambda: names_in(binding, b"/d"), lambda: [name for name, _, _ in FailingSession().entries(b"/d")]]
print(json.dumps(list(map(outcome, listings))))
