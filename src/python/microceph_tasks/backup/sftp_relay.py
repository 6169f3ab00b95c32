"""Runs ssh for restic, and ends it if the server stops answering requests.

restic has no timeout for SFTP, and sshd answers ssh's keepalives while the server's disk hangs. A server answers each
request, and a request carries at most 32 KiB, so even a very slow upload is never silent for long.
"""

import json
import os
import select
import subprocess
import threading
from contextlib import suppress

from ..runner import Request
from .streams import BLOCK_BYTES, finish, start

LENGTH_BYTES = 4
CHECKS_PER_TIMEOUT = 10


class Direction:
    """Copies SFTP packets from one descriptor to another, and counts them. Each packet begins with its length."""

    def __init__(self, source: int, destination: int) -> None:
        self._source, self._destination = source, destination
        self._length = b""
        self._remaining = 0
        self.packets = 0

    def copy_block(self) -> bool:
        """Returns False if either side has closed its pipe."""
        data = os.read(self._source, BLOCK_BYTES)
        self._count(data)
        rest = memoryview(data)
        with suppress(BrokenPipeError):
            while rest:
                rest = rest[os.write(self._destination, rest) :]
        return bool(data) and not rest

    def _count(self, data: bytes) -> None:
        position = self._remaining
        while position < len(data):
            end = position + LENGTH_BYTES - len(self._length)
            self._length += data[position:end]
            if len(self._length) < LENGTH_BYTES:
                position = len(data)
            else:
                position, self._length = end + int.from_bytes(self._length, "big"), b""
                self.packets += 1
        self._remaining = position - len(data)


def relay(_request: Request) -> None:
    """The settings have a variable of their own, because restic passes the usual one to another task."""
    settings = json.loads(os.environ["MICROCEPH_SFTP_RELAY"])
    ssh = start(settings["command"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    to_server, from_server = ssh.stdin, ssh.stdout
    assert to_server is not None and from_server is not None
    requests, replies = Direction(0, to_server.fileno()), Direction(from_server.fileno(), 1)

    def copy_requests() -> None:
        with to_server:
            while requests.copy_block():
                pass

    threading.Thread(target=copy_requests, daemon=True).start()
    silent_checks = 0
    while silent_checks < CHECKS_PER_TIMEOUT:
        is_waiting = requests.packets > replies.packets
        if not select.select([from_server], [], [], settings["timeout_seconds"] / CHECKS_PER_TIMEOUT)[0]:
            silent_checks += is_waiting
        elif replies.copy_block():
            silent_checks = 0
        else:
            from_server.close()
            finish(ssh)
            return
    with open(settings["log"], "a") as log:
        print(settings["complaint"], file=log)
    ssh.kill()
    finish(ssh)
