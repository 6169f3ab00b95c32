"""Finds the files that a repair of the repository has shortened, and the directories that it has emptied.

The checksums of a share are one digest for each file with its size, and one for each directory with its number of
entries.
"""

import errno
import json
import os
import posixpath
import stat
from collections.abc import Iterable, Iterator

from ..runner import ProgramFailed, Request
from ..snapshots.names import DAMAGED_SUFFIX
from ..timestamps import seconds_of
from .deep_trees import entries_from
from .doubtful_files import read_times
from .stored import DIGEST_BYTES, DigestSet, Node, digest_of, listed_name, new_checksums, nodes, stored_checksums
from .streams import whole_output


def digest_with(path: str, number: int) -> bytes:
    return digest_of(f"{number} {listed_name(path)}".encode())


def listed_digests(listed: Iterable[Node]) -> Iterator[bytes]:
    entries: dict[str, int] = {}
    for node in listed:
        path, parent = node["path"], posixpath.dirname(node["path"])
        if not path.endswith(DAMAGED_SUFFIX):
            entries[parent] = entries.get(parent, 0) + 1
        if node["type"] == "dir":
            entries[path] = 0
        elif node["type"] == "file":
            yield digest_with(path, node.get("size", 0))
    yield from (digest_with(path, count) for path, count in entries.items())


def list_sizes(request: Request) -> float | None:
    """Returns the latest time of any file. None if a file may have a doubtful time (see doubtful_files.py)."""
    newest, read_at = 0.0, 0.0

    def listed() -> Iterator[Node]:
        nonlocal newest, read_at
        with whole_output([*request["restic"], "ls", request["snapshot"]]) as output:
            for node in map(json.loads, output):
                if "path" in node:
                    if node.get("size"):
                        newest = max(newest, seconds_of(node["ctime"]), seconds_of(node["mtime"]))
                    yield node
                elif times := read_times(node, request["tag"]):
                    read_at = min(map(seconds_of, [*times, node["time"]]))

    with new_checksums(request["checksum_file"]) as checksums:
        checksums.writelines(listed_digests(listed()))
    return newest if newest < read_at else None


def original_sizes(request: Request) -> DigestSet | None:
    """From the stored checksums, or else from the original snapshot. None if neither can be read."""
    checksums = stored_checksums(request)
    if checksums is not None:
        return DigestSet(iter(lambda: checksums.read(DIGEST_BYTES), b""))
    try:
        return None if request["original"] is None else DigestSet(listed_digests(nodes(request, request["original"])))
    except ProgramFailed:
        return None


def mark_damaged(target: str, paths: list[str], root: str, expected: DigestSet) -> Iterator[str]:
    """Renames the damaged files at or below the snapshot's `paths`, which were restored to `target`, and names them."""
    for full_path, short, status in (entry for top in paths for entry in entries_from(target + top)):
        path = full_path.removeprefix(target)
        # An interrupted run has marked this file already.
        if path.endswith(DAMAGED_SUFFIX) and path not in paths:
            continue
        shown = posixpath.relpath(path, root)
        if stat.S_ISDIR(status.st_mode):
            if digest_with(path, sum(not name.endswith(DAMAGED_SUFFIX) for name in os.listdir(short))) not in expected:
                yield f"{shown}/"
        elif stat.S_ISREG(status.st_mode) and digest_with(path, status.st_size) not in expected:
            try:
                os.rename(short, short + DAMAGED_SUFFIX)
            except OSError as error:
                if error.errno != errno.ENAMETOOLONG:
                    raise
                os.unlink(short)
            yield shown
