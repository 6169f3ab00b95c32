"""Compares the contents of two files, which may be at different sites."""

import os
import stat
import time
from contextlib import ExitStack
from typing import Any

# A slow link must carry one block well within the task's deadline.
BLOCK_BYTES = 1024 * 1024

# A libcephfs client, and a path in its file system.
Side = tuple[Any, bytes]


def equal_bytes(sides: list[Side], status: Any, offset: int, end: float) -> int | None:
    """Compares two files or symbolic links that have the type and the size of `status`, beginning at `offset`.

    Returns None if they differ. Otherwise it returns the offset that it had reached at the monotonic time `end`.
    """
    if stat.S_ISLNK(status.st_mode):
        first, second = (client.readlink(path, status.st_size) for client, path in sides)
        return status.st_size if first == second else None
    with ExitStack() as stack:
        files = []
        for client, path in sides:
            descriptor = client.open(path, os.O_RDONLY | os.O_NOFOLLOW)
            stack.callback(client.close, descriptor)
            files.append((client, descriptor))
        while offset < status.st_size:
            first, second = (client.read(descriptor, offset, BLOCK_BYTES) for client, descriptor in files)
            if not first or first != second:
                return None
            offset += len(first)
            if time.monotonic() > end:
                break
    return offset
