"""Runs the tasks of lost_files.py on a local directory, in which a user moves the file's folder during the search."""

import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

ROOT = os.fsencode(sys.argv[1])
opened: list[bytes] = []


@contextmanager
def opendir(path: bytes) -> Iterator[Iterator[SimpleNamespace]]:
    opened.append(path)
    if len(opened) == 2:
        os.rename(ROOT + b"/old", ROOT + b"/new")
    yield iter([SimpleNamespace(d_name=e.name, d_ino=e.inode(), is_dir=e.is_dir) for e in os.scandir(ROOT + path)])


client = MagicMock(opendir=opendir, readdir=lambda entries: next(entries, None))
client.rename = lambda source, target: os.rename(ROOT + source, ROOT + target)


class LibCephFS:
    def __init__(self, **_: object) -> None:
        pass

    def __getattr__(self, name: str) -> Any:
        return getattr(client, name)


sys.modules["rados"] = MagicMock()
sys.modules["cephfs"] = MagicMock(
    LibCephFS=LibCephFS, ObjectNotFound=FileNotFoundError, NotDirectory=NotADirectoryError
)
from microceph_tasks.ceph import lost_files  # noqa: E402


def run(task: Any, **request: object) -> Any:
    return task({"conf": "", "keyring": "", "fs": "", "inodes": [inode], **request})


inode = f"{os.stat(ROOT + b'/old/photo').st_ino:x}"
found = run(lost_files.find).get(inode)
before = len(opened)
run(lost_files.rename, links=[{"inode": inode, "path": sys.argv[2]}])
names = os.listdir(os.fsdecode(ROOT + b"/new"))
print(json.dumps({"found": found, "walkedAgain": b"/" in opened[before:], "names": names}))
