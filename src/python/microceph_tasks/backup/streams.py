"""Reads the output of programs such as `restic dump` and `rbd export`."""

import hashlib
import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import IO, Any

from ..runner import ProgramFailed, Request, send

BLOCK_BYTES = 1024 * 1024
# A sample is the beginning of a file or stream, up to this length.
SAMPLE_BYTES = 8 * 1024 * 1024
IS_SNAP = os.environ.get("SNAP_NAME") == "microceph"


def report(message_type: str, **fields: object) -> None:
    """Reports progress in the form of restic's own messages."""
    send(progress={"message_type": message_type, **fields})


def start(argv: list[str], **options: Any) -> subprocess.Popen[bytes]:
    """Starts a program that ends when this process does."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *argv], **options)


def finish(process: subprocess.Popen[bytes]) -> None:
    if process.wait() != 0:
        raise ProgramFailed(process.returncode)


@contextmanager
def whole_output(argv: list[str]) -> Iterator[IO[bytes]]:
    """The output of a program, which must succeed."""
    process = start(argv, stdout=subprocess.PIPE)
    assert process.stdout is not None
    yield process.stdout
    while process.stdout.read(BLOCK_BYTES):
        pass
    finish(process)


class Progress:
    """Reports the number of bytes that are done, at most once a second."""

    def __init__(self) -> None:
        self.done = 0
        self.reported_at = 0.0

    def add(self, count: int) -> None:
        self.done += count
        if time.monotonic() - self.reported_at >= 1:
            self.reported_at = time.monotonic()
            report("status", bytes_done=self.done)


def sample_of(data: bytes, path: str) -> dict[str, object]:
    return {"path": path, "bytes": len(data), "sha256": hashlib.sha256(data).hexdigest()}


def digest(request: Request) -> None:
    """Reports the sample of a program's output."""
    process = start(request["command"], stdout=subprocess.PIPE)
    assert process.stdout is not None
    data = process.stdout.read(SAMPLE_BYTES)
    if len(data) < SAMPLE_BYTES:
        finish(process)
    process.kill()
    report("sample", **sample_of(data, request["path"]))
