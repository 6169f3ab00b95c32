"""Two file systems in memory, on which mirror-comparison.test.ts runs the tasks of mirrors/copies.py."""

import json
import stat
import sys
import time
from dataclasses import dataclass, replace
from datetime import datetime
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

sys.modules["rados"] = MagicMock()
sys.modules["cephfs"] = MagicMock(ObjectNotFound=KeyError, NoData=KeyError, NotDirectory=NotADirectoryError)
from microceph_tasks.mirrors import comparison, contents, copies, destination  # noqa: E402

contents.BLOCK_BYTES = 2
clock = SimpleNamespace(now=2_000_000_000)
time.time = lambda: clock.now


@dataclass(frozen=True)
class File:
    data: bytes
    ctime: int
    mtime: int = 1_900_000_000
    inode: int = 2


class Site:
    """A client of a file system that has only the directory /d, without subdirectories."""

    def __init__(self) -> None:
        self.files: dict[bytes, File] = {}
        self.snapshots: dict[bytes, tuple[dict[str, Any], dict[bytes, File]]] = {}
        self.attributes: dict[tuple[bytes, str], bytes] = {}
        self.reads: list[str] = []

    def names(self, path: bytes) -> list[bytes]:
        return sorted(self.snapshots if path == b"/d/.snap" else self._directory(path))

    def _directory(self, path: bytes) -> dict[bytes, File]:
        return self.files if path == b"/d" else self.snapshots[path.split(b"/")[3]][1]

    def open(self, path: bytes, _flags: int = 0) -> tuple[bytes, File]:
        directory, _, name = path.rpartition(b"/")
        return name, self._directory(directory)[name]

    def close(self, _file: object) -> None:
        pass

    def read(self, file: tuple[bytes, File], offset: int, length: int) -> bytes:
        self.reads.append(f"{file[0].decode()}@{offset}")
        return file[1].data[offset : offset + length]

    def lstat(self, path: bytes) -> SimpleNamespace:
        is_directory = path == b"/d" or path.rpartition(b"/")[0] == b"/d/.snap"
        file = File(b"", 0, inode=1) if is_directory else self.open(path)[1]
        times = {"st_atime": 0, "st_mtime": file.mtime, "st_ctime": max(file.ctime, file.mtime)}
        return SimpleNamespace(
            **{name: datetime.fromtimestamp(seconds) for name, seconds in times.items()},
            **{"st_ino": file.inode, "st_size": len(file.data), "st_uid": 0, "st_gid": 0},
            st_mode=stat.S_IFDIR if is_directory else stat.S_IFREG,
        )

    def lutimes(self, path: bytes, times: tuple[float, int] | None = None) -> None:
        if times is not None:
            name, file = self.open(path)
            self.files[name] = replace(file, mtime=times[1], ctime=clock.now)

    def getxattr(self, path: bytes, name: str, _size: int = 0) -> bytes:
        return b"%d" % clock.now if name == "ceph.dir.rctime" else self.attributes[path, name]

    def setxattr(self, path: bytes, name: str, value: bytes, _flags: int = 0) -> None:
        self.attributes[path, name] = value

    def snap_info(self, path: bytes) -> dict[str, Any]:
        return self.snapshots[path.rpartition(b"/")[2]][0]

    def mksnap(self, path: bytes, name: bytes, _mode: int, metadata: dict[str, str]) -> None:
        clock.now += 10
        self.snapshots[name] = ({"id": clock.now, "metadata": metadata}, dict(self.files))
        self.setxattr(path + b"/.snap/" + name, "ceph.snap.btime", b"%d" % clock.now)
        clock.now += 10

    def rmsnap(self, _path: bytes, name: bytes) -> None:
        del self.snapshots[name]


def names_in(client: Site, path: bytes) -> list[bytes]:
    return client.names(path)


for module in (comparison, destination, sys.modules["microceph_tasks.mirrors.directories"]):
    vars(module)["names_in"] = names_in
source, remote = Site(), Site()


def write(site: Site, name: bytes, data: bytes, lateness: int = 0) -> None:
    """Keeps the modification time."""
    site.files[name] = replace(site.files.get(name, File(b"", 0)), data=data, ctime=clock.now - lateness)


def snapshot(name: bytes) -> None:
    source.mksnap(b"/d", name, 0, {})


def mirror(name: bytes) -> None:
    """Like cephfs-mirror, it skips a file whose size and modification time are equal."""
    info, files = source.snapshots[name]
    for path, file in files.items():
        copy = remote.files.get(path)
        if copy is None or (len(copy.data), copy.mtime) != (len(file.data), file.mtime):
            remote.files[path] = replace(file, ctime=clock.now)
    remote.setxattr(b"/d", destination.STARTED_SNAPSHOT, b"%d" % info["id"])
    remote.mksnap(b"/d", name, 0, {"primary_snap_id": str(info["id"])})


def inspect(seconds: float = 60) -> Any:
    """Each call knows as little as a new leader."""
    remote.reads.clear()
    found = copies.inspect(source, remote, {"fromIds": {"/d": 1}, "localName": "east", "seconds": seconds})["/d"]
    return {**(found["compared"] or {}), "reads": list(remote.reads)}


def repair(step: Any) -> bool:
    return copies.repair(source, remote, {"path": "/d", "id": step["newestId"]})


def guard() -> str | None:
    copy = destination.Destination(remote, b"/d")
    copy.hold_if_changed()
    return copy.held_for()


def show(*values: object) -> None:
    print(json.dumps(values))


write(source, b"a", b"1111")
write(source, b"b", b"2222")
snapshot(b"first")
exec(sys.argv[1])
