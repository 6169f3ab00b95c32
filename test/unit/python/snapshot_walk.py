"""Walks the backup's mount of an invented snapshot, and prints what that has cost. It needs a mount namespace."""

import json
import os
import signal
import sys
import time
from collections import Counter
from collections.abc import Iterator

from microceph_tasks.backup import fuse, snapshot_mount
from microceph_tasks.backup.snapshot_mount import SnapshotMount
from microceph_tasks.ceph.libcephfs import Status

WIDTHS = (4, 5, 200)
requests: Counter[int] = Counter()


class Snapshot:
    mount_point, user = sys.argv[1], None

    def status(self, path: bytes) -> Status:
        mode = 0o100644 if path.count(b"/") == len(WIDTHS) else 0o40755
        return Status(links=1, mode=mode, inode=7, size=3, mtime=2000, ctime=3000, btime=1000)

    def entries(self, path: bytes) -> Iterator[tuple[bytes, Status, None]]:
        path = path.rstrip(b"/")
        for number in range(WIDTHS[path.count(b"/")]):
            yield b"%d" % number, self.status(path + b"/x"), None

    def call(self, function: str, *_: object) -> int:
        if function == "open":
            raise OSError(108, "the client was evicted")
        return 0

    def close(self) -> None:
        pass


class StoppedMount(SnapshotMount):
    def start(self, *_: object) -> None:
        os.kill(os.getpid(), signal.SIGTERM)


class CountingMount(SnapshotMount):
    def answer(self, operation: int, node: int, body: bytes) -> bytes | int:
        requests[operation] += 1
        return super().answer(operation, node, body)


if sys.argv[2:] == ["stop"]:
    snapshot_mount.Session, snapshot_mount.SnapshotMount = Snapshot, StoppedMount
    sys.exit(snapshot_mount.serve({}))

mount = CountingMount(Snapshot())
mount.start(2, print)
statuses = [
    os.lstat(f"{directory}/{name}")
    for directory, _, names in os.walk(sys.argv[1])
    for name in names
    if os.listxattr(f"{directory}/{name}") == []
]
lookups = requests[fuse.LOOKUP] + requests[fuse.GETATTR]
end = time.monotonic() + 10
while len(mount._nodes) > 2 * WIDTHS[-1] and time.monotonic() < end:
    time.sleep(0.01)
try:
    error = os.open(f"{sys.argv[1]}/0/0/0", os.O_RDONLY)
except OSError as failure:
    error = failure.errno
[shown] = {(one.st_ino, one.st_atime, one.st_mtime, one.st_ctime) for one in statuses}
print(json.dumps(dict(files=len(statuses), shown=shown, lookups=lookups, nodes=len(mount._nodes), error=error)))
mount.abort()
