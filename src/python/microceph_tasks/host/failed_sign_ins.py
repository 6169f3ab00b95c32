"""Logs the SMB gateway's failed sign-ins, and slows them down.

Samba cannot limit the rate of sign-ins. It does log each failure before it answers the client, so its log of failures
is a small pipe that this module reads slowly. When the pipe is full, the next failure waits. A sign-in with the right
password logs nothing and never waits, so wrong guesses cannot lock a user out.
"""

import ctypes
import fcntl
import os
import time
from contextlib import suppress
from typing import NoReturn

# The kernel rounds this up to one page, which holds about nine failures.
PIPE_BYTES = 4096
SECONDS_PER_FAILURE = 0.5
LONGEST_PAUSE_SECONDS = 5.0
# From linux/prctl.h.
PR_SET_NAME = 15


def copy_slowly(pipe: int, log: str) -> NoReturn:
    """Runs until no process of the gateway is left."""
    while text := os.read(pipe, 1 << 20):
        # A full disk must not stop the reading, because Samba would then wait for ever.
        with suppress(OSError), open(os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "ab") as file:
            file.write(text)
        time.sleep(min(text.count(b"Auth: [") * SECONDS_PER_FAILURE, LONGEST_PAUSE_SECONDS))
    os._exit(0)


def start_logger(pipe_path: str, log: str) -> None:
    """Creates the pipe, and a process that reads it. The caller must then become smbd."""
    with suppress(FileNotFoundError):
        os.unlink(pipe_path)
    os.mkfifo(pipe_path, 0o600)
    # While smbd holds both ends, none of its processes blocks when it opens the pipe, even if the logger is killed.
    both_ends = os.open(pipe_path, os.O_RDWR)
    os.set_inheritable(both_ends, True)
    fcntl.fcntl(both_ends, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    reading_end = os.open(pipe_path, os.O_RDONLY)
    if os.fork() == 0:
        # The inherited files include the supervisor's lock, which would delay the next start of the gateway.
        os.dup2(reading_end, 0)
        os.closerange(3, os.sysconf("SC_OPEN_MAX"))
        # The snap may not write to /proc/self/comm.
        ctypes.CDLL(None).prctl(PR_SET_NAME, b"smb-sign-in-log")
        copy_slowly(0, log)
