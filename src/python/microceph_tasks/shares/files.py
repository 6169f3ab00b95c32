"""Reads the directories of a share through libcephfs."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from typing import Any

import cephfs

from ..ceph.libcephfs import ABSENT_NAME

errno_location = ctypes.CDLL(None).__errno_location
errno_location.restype = ctypes.POINTER(ctypes.c_int)


def next_entry(client: Any, handle: Any) -> tuple[Any, int]:
    """The binding returns None both at the end and after an error. As in readdir(3), only errno tells them apart."""
    number = errno_location()
    number[0] = 0
    entry = client.readdir(handle)
    return entry, number[0]


def entries_in(client: Any, directory: bytes) -> Iterator[Any]:
    """Lists a directory without `.` and `..`. Raises an error instead of ending early."""
    with client.opendir(directory) as handle:
        while True:
            entry, error = next_entry(client, handle)
            if entry is None:
                break
            if entry.d_name not in (b".", b".."):
                yield entry
    if error != 0:
        # A directory that was deleted meanwhile raises the same error as a missing one.
        client.lstat(directory)
        raise cephfs.OSError(error, f"could not list {os.fsdecode(directory)!r}")
    status_of(client, os.path.join(directory, ABSENT_NAME))


def names_in(client: Any, directory: bytes) -> list[bytes]:
    return [entry.d_name for entry in entries_in(client, directory)]


def status_of(client: Any, path: bytes) -> Any:
    """The status of an entry itself, with its times as `datetime`. None if there is no such entry."""
    try:
        return client.lstat(path)
    except cephfs.ObjectNotFound:
        return None


def child(directory: bytes, name: str) -> bytes:
    return os.path.join(directory, os.fsencode(name))
