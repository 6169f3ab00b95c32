"""Finds the shares of a file system whose sampled files are all untouched (see unchanged-shares.ts).

The mount is not confined to one share, so this task reads only metadata, and never a file's contents.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import send
from .sample import SHARE_DRAWS, Tree
from .usage import size_of, with_reading_mount


class Below:
    """The calls that `Tree` needs for metadata, with a share's directory as their root."""

    def __init__(self, client: Any, root: bytes) -> None:
        self._client, self._root = client, root
        self.readdir = client.readdir

    def lstat(self, path: bytes) -> Any:
        return self._client.lstat(self._root + path)

    def getxattr(self, path: bytes, name: str) -> Any:
        return self._client.getxattr(self._root + path, name)

    def opendir(self, path: bytes) -> Any:
        return self._client.opendir(self._root + path)


class UnreadTree(Tree):
    def _digest(self, path: bytes, size: int) -> str:
        return "unread"


def is_unchanged(client: Any, share: dict[str, Any], recycle_bin: str) -> bool:
    root, previous = os.fsencode(share["root"]), share["previous"]
    if size_of(client, root) is None:
        return False
    tree = UnreadTree(Below(client, root), recycle_bin, share["sampledAt"])
    if previous["files"]:
        return tree.is_unchanged_since(previous)
    return next(tree.draw(b"/", [], SHARE_DRAWS, 1), None) is None


@with_reading_mount
def find(client: Any, request: dict[str, Any]) -> bool:
    """Reports each unchanged share at once, so that a timeout loses no result. Other shares are checked later."""
    admin.unmount_on_sigterm()
    for share in request["shares"]:
        with suppress(cephfs.Error, ValueError, OverflowError):
            if is_unchanged(client, share, request["bin"]):
                send(progress=share["root"])
    return True
