"""Runs one task. src/python/README.md describes the protocol."""

from __future__ import annotations

import contextlib
import fcntl
import importlib
import io
import json
import os
import sys
import termios
import threading
import time
from typing import Any, NoReturn

Request = dict[str, Any]

# The descriptor for messages. A task that another program has started has none.
channel: int | None = None
sending = threading.Lock()


class Refusal(Exception):
    """An expected failure, with one of the product's error codes. `cause` distinguishes failures with one code."""

    def __init__(self, code: str, message: str, cause: str | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.cause = cause


class ProgramFailed(Exception):
    """A program has printed why it failed. The task ends with the same exit code, which may have a meaning."""

    def __init__(self, code: int) -> None:
        self.code = code


def send(**message: object) -> None:
    line = json.dumps(message).encode() + b"\n"
    with sending:
        while line and channel is not None:
            line = line[os.write(channel, line) :]


def answer(result: object) -> object:
    """Lets the caller of a task that changes nothing continue. Closing a CephFS session takes up to a second."""
    send(answer=result)
    return result


def wait_until_errors_are_read() -> None:
    """When a command ends, restic discards the part of its standard error that is still in the pipe."""
    deadline = time.monotonic() + 5
    with contextlib.suppress(OSError):
        while any(fcntl.ioctl(2, termios.FIONREAD, bytes(4))) and time.monotonic() < deadline:
            time.sleep(0.01)


def run(task: str, request: str | bytes) -> NoReturn:
    """Calls the function MODULE:FUNCTION of this package, and ends the process."""
    code = 1
    try:
        module, function = task.split(":")
        result = getattr(importlib.import_module(f"{__package__}.{module}"), function)(json.loads(request))
        sys.stdout.flush()
        send(result=result)
        code = 0
    except ProgramFailed as failure:
        code = max(failure.code, 1)
    except Exception as error:
        message = str(error) or type(error).__name__
        # The prefix distinguishes this line from the output of the programs that a task starts.
        # A name in the message must not begin a line without it.
        print("helper:", message.replace("\n", " "), file=sys.stderr, flush=True)
        details = {"code": error.code, "cause": error.cause} if isinstance(error, Refusal) else {}
        send(error={"message": message, **details})
    finally:
        if code != 0 and channel is None:
            wait_until_errors_are_read()
        # An ordinary exit would wait for threads that hang in Ceph's libraries.
        os._exit(code)


def main(task: str) -> NoReturn:
    global channel
    if "MICROCEPH_TASK_REQUEST" in os.environ:
        run(task, os.environ.pop("MICROCEPH_TASK_REQUEST"))
    channel = 3
    os.set_inheritable(channel, False)
    # Reading without a buffer leaves all further input to the task.
    run(task, io.FileIO(0, closefd=False).readline())
