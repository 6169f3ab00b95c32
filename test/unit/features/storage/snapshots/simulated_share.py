"""Runs the real sampler on a share in memory while a scenario changes it, and prints the result of each check."""

from __future__ import annotations

import errno
import itertools
import json
import random
import stat
import sys
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from datetime import datetime, timezone
from types import SimpleNamespace
from typing import Any

import cephfs
from microceph_tasks.shares.sample import compare

KIB, MIB, GIB = 2**10, 2**20, 2**30
CHECK_SECONDS = 4 * 3600
CHECKS_A_DAY = 6


class Node:
    def __init__(self, inode: int, size: int, now: float, children: dict[str, Node] | None) -> None:
        self.inode, self.size, self.ctime, self.children = inode, size, now, children
        self.contents = random.randbytes(8)

    def files(self, path: str = "") -> Iterator[tuple[str, Node]]:
        if self.children is None:
            yield path, self
        for name, child in (self.children or {}).items():
            yield from child.files(f"{path}/{name}")


class Share:
    """The calls of libcephfs that the sampler uses, and the changes that clients make."""

    def __init__(self, now: float) -> None:
        self.now = now
        self._inodes = itertools.count(2)
        self._root = Node(1, 0, now, {})

    def node(self, path: str | bytes) -> Node:
        node = self._root
        for name in filter(None, (path.decode() if isinstance(path, bytes) else path).split("/")):
            if name not in (node.children or {}):
                raise cephfs.ObjectNotFound(errno.ENOENT, name)
            node = (node.children or {})[name]
        return node

    def put(self, path: str, node: Node) -> None:
        *parents, name = path.strip("/").split("/")
        children = self._root.children
        for parent in parents:
            assert children is not None
            children = children.setdefault(parent, Node(next(self._inodes), 0, self.now, {})).children
        assert children is not None
        children[name] = node

    def write(self, path: str, size: int) -> None:
        self.put(path, Node(next(self._inodes), size, self.now, None))

    def fill(self, folder: str, count: int, size: int) -> None:
        for number in range(count):
            self.write(f"{folder}/{number}", int(size * random.uniform(0.5, 1.5)))

    def remove(self, path: str) -> Node:
        parent, _, name = path.rpartition("/")
        return (self.node(parent).children or {}).pop(name)

    def paths(self, folder: str) -> list[str]:
        return [path for path, _ in self.node(folder).files(folder)]

    def encrypt(self, paths: list[str]) -> None:
        for path in paths:
            self.write(f"{path}.locked", self.remove(path).size)

    def opendir(self, path: bytes) -> Any:
        return nullcontext(iter(list((self.node(path).children or {}).items())))

    def readdir(self, entries: Iterator[tuple[str, Node]]) -> Any:
        if (entry := next(entries, None)) is None:
            return None
        name, node = entry
        is_dir = node.children is not None
        kind = {"is_file": lambda: not is_dir, "is_dir": lambda: is_dir}
        return SimpleNamespace(d_name=name.encode(), d_ino=node.inode, **kind)

    def lstat(self, path: bytes) -> Any:
        node = self.node(path)
        mode = stat.S_IFREG if node.children is None else stat.S_IFDIR
        ctime = datetime.fromtimestamp(node.ctime, timezone.utc)
        return SimpleNamespace(st_mode=mode, st_ino=node.inode, st_size=node.size, st_ctime=ctime)

    def getxattr(self, path: bytes, name: str, *_: object, **__: object) -> float:
        node = self.node(path)
        if name == "ceph.dir.entries":
            return len(node.children or {})
        if name == "ceph.dir.rctime":
            return self.now
        if name not in ("ceph.dir.rfiles", "ceph.dir.rbytes"):
            raise cephfs.NoData(errno.ENODATA, name)
        return sum(file.size if name == "ceph.dir.rbytes" else 1 for _, file in node.files())

    lgetxattr = getxattr

    def open(self, path: bytes, _flags: int) -> Node:
        return self.node(path)

    def read(self, file: Node, _offset: int, _length: int) -> bytes:
        return file.contents

    def close(self, _file: Node) -> None:
        pass


def household(share: Share) -> None:
    for year in range(2018, 2026):
        share.fill(f"Photos/{year}", 150, 4 * MIB)
    for topic in ("Taxes", "School", "Work", "House"):
        share.fill(f"Documents/{topic}", 130, 200 * KIB)
    share.fill("Music", 300, 6 * MIB)
    share.fill("Films", 12, GIB)
    share.fill("Downloads", 40, 20 * MIB)
    share.write("Machines/disk.img", 30 * GIB)


def ordinary_work(share: Share, check: int) -> None:
    """Edits, a busy disk image, new photos of which a third are culled, moved folders, and some tidying."""
    day, hour = divmod(check, CHECKS_A_DAY)
    share.write("Machines/disk.img", 30 * GIB)
    for path in random.sample(share.paths("Documents"), 3) + random.sample(share.paths("Documents/Work"), 2):
        share.write(path, 200 * KIB)
    share.write(f"Downloads/{check}.zip", 20 * MIB)
    if day % 7 == 1 and hour == 0:
        share.fill(f"Camera/{day}", 120, 4 * MIB)
    if day % 7 == 2 and hour == 0:
        for path in random.sample(share.paths(f"Camera/{day - 1}"), 40):
            share.remove(path)
    if day % 7 == 3 and hour == 0:
        share.put(f"Photos/2026/{day}", share.remove(f"Camera/{day - 2}"))
    if day % 7 == 5 and hour == 0:
        for path in share.paths("Downloads")[:30] + share.paths("Films")[:1]:
            share.remove(path)
    if check == 100:
        share.put("Archive/Music", share.remove("Music"))


def photos_and_previews(share: Share) -> None:
    share.fill("Photos", 120, 4 * MIB)
    share.fill("Previews", 180, 50 * KIB)


def few_large_among_many_small(share: Share) -> None:
    share.fill("Mixed", 2000, 10 * KIB)
    for number in range(30):
        share.write(f"Mixed/{number}.mov", GIB)


def folder_after_folder(share: Share, check: int) -> None:
    share.encrypt([path for path in share.paths("") if not path.endswith(".locked")][: 60 if check > 0 else 0])


def at_first(change: Callable[[Share], object]) -> Callable[[Share, int], object]:
    return lambda share, check: check == 0 and change(share)


SCENARIOS: dict[str, tuple[Callable[[Share], None], Callable[[Share, int], object], int]] = {
    "ordinary work": (household, ordinary_work, 30 * CHECKS_A_DAY),
    "photos": (photos_and_previews, at_first(lambda share: share.encrypt(share.paths("Photos"))), 2),
    "films": (
        few_large_among_many_small,
        at_first(lambda share: share.encrypt([path for path in share.paths("Mixed") if path.endswith(".mov")])),
        2,
    ),
    "deleted folder": (household, at_first(lambda share: share.remove("Documents/Taxes")), 2),
    "one folder, slowly": (
        household,
        lambda share, check: share.encrypt([f"Photos/2020/{one}" for one in range(check, 150, 4) if check < 4]),
        6,
    ),
    "folder after folder": (household, folder_after_folder, 7 * CHECKS_A_DAY),
}


def main(scenario: str, seed: str, start: str) -> None:
    random.seed(seed)
    prepare, change, checks = SCENARIOS[scenario]
    share = Share(float(start) - 100 * 86400)
    prepare(share)
    previous, sampled_at = None, 0.0
    for check in range(checks + 1):
        request = {"previous": previous, "bin": "bin", "sampledAt": sampled_at, "snapshots": []}
        result: Any = compare(share, request)
        print(json.dumps(result))
        previous, sampled_at = result["sample"], float(start) + check * CHECK_SECONDS
        share.now = sampled_at + 600
        change(share, check)


main(*sys.argv[1:])
