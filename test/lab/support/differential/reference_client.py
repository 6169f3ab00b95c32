"""A local directory with alternate data streams.

The streams of FILE are ordinary files in a directory outside the tree, which is named after FILE's inode. They
therefore follow FILE through renames.
"""
import os
import shutil
from typing import Any

from client import Client
from posix_client import PosixClient


class ReferenceClient(PosixClient):
    def __init__(self, store: str) -> None:
        self.store = store

    def _stream_directory(self, path: str) -> str:
        directory = f"{self.store}/{os.stat(path).st_ino}"
        os.makedirs(directory, exist_ok=True)
        return directory

    def _resolve(self, path: str) -> str:
        owner, _, stream = path.partition(":")
        return f"{self._stream_directory(owner)}/{stream}" if stream else path

    def _drop_streams(self, path: str) -> None:
        if os.path.exists(path):
            shutil.rmtree(self._stream_directory(path))

    def open(self, path: str, writable: bool) -> int:
        return super().open(self._resolve(path), writable)

    def rmdir(self, path: str) -> None:
        if not os.listdir(path):
            self._drop_streams(path)
        super().rmdir(path)

    def unlink(self, path: str) -> None:
        self._drop_streams(path)
        super().unlink(self._resolve(path))

    def rename(self, path: str, to: str) -> None:
        self._drop_streams(to)
        super().rename(path, to)

    def streams(self, path: str) -> dict[str, int]:
        with os.scandir(self._stream_directory(path)) as found:
            return {one.name: one.stat().st_size for one in found}


def connect(place: dict[str, Any], number: int) -> Client:
    return ReferenceClient(place["streams"])
