"""Reads the first block of a device, past the page cache."""

import mmap
import os

from ..runner import Request, send


def probe(request: Request) -> None:
    # Direct I/O needs an aligned buffer, which `dd` of some distributions does not use.
    block = mmap.mmap(-1, 4096)
    send(progress="reading")
    os.readv(os.open(request["path"], os.O_RDONLY | os.O_DIRECT), [block])
