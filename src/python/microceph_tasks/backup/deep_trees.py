"""Reaches the entries of a staged tree whose paths exceed Linux's limit. The tree must be hidden from clients."""

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager

LONGEST_PATH_BYTES = 4095
SHORT_PATH_BYTES = LONGEST_PATH_BYTES // 2


@contextmanager
def shortened(path: str) -> Iterator[str]:
    """A path to the same entry that is short enough to append a name. A long path starts at a directory descriptor."""
    encoded = os.fsencode(path)
    if len(encoded) <= SHORT_PATH_BYTES:
        yield path
        return
    cut = encoded.rindex(b"/", 0, SHORT_PATH_BYTES)
    descriptor = os.open(encoded[:cut], os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        with shortened(f"/proc/self/fd/{descriptor}{os.fsdecode(encoded[cut:])}") as short:
            yield short
    finally:
        os.close(descriptor)


def entries_from(top: str) -> Iterator[tuple[str, str, os.stat_result]]:
    """The full path, the shortened path and the status of `top` and of each entry below it, in sorted order.

    A shortened path is valid until the next entry. A directory is listed after it was yielded, so the caller may rename
    the entries in it.
    """
    pending = [top]
    while pending:
        path = pending.pop()
        with shortened(path) as short:
            status = os.lstat(short)
            yield path, short, status
            if stat.S_ISDIR(status.st_mode):
                pending += (f"{path}/{name}" for name in sorted(os.listdir(short), reverse=True))
