"""Reads the directories of a share through libcephfs."""

from __future__ import annotations

import os
from typing import Any

import cephfs


def names_in(client: Any, directory: bytes) -> list[bytes]:
    names = []
    with client.opendir(directory) as entries:
        while entry := client.readdir(entries):
            names.append(entry.d_name)
    return [name for name in names if name not in (b".", b"..")]


def status_of(client: Any, path: bytes) -> Any:
    """The status of an entry itself, with its times as `datetime`. None if there is no such entry."""
    try:
        return client.lstat(path)
    except cephfs.ObjectNotFound:
        return None


def child(directory: bytes, name: str) -> bytes:
    return os.path.join(directory, os.fsencode(name))
