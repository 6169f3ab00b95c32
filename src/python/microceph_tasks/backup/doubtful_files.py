"""Finds the files of a parent snapshot whose times cannot prove that they are unchanged.

CephFS never lets a write move a file's times backwards, and ceph-fuse reports the later of the two times as the change
time (`Client::fill_stat`). While a file is dated in the future, a write therefore changes neither time.
"""

import json
from collections import Counter

from ..runner import ProgramFailed, Request
from ..timestamps import seconds_of
from .stages import literal
from .stored import Node
from .streams import whole_output

# restic compares each file with each pattern. Beyond this number, directories take the place of their files.
MOST_PATTERNS = 1000

Path = tuple[str, ...]


def add_path(paths: set[Path], path: Path) -> None:
    if not any(path[:depth] in paths for depth in range(len(path))):
        paths.add(path)
    while len(paths) > MOST_PATTERNS:
        counts = Counter(one[:-1] for one in paths)
        _, directory = max((count * len(one), one) for one, count in counts.items())
        paths -= {one for one in paths if one[: len(directory)] == directory}
        paths.add(directory)


def is_doubtful(node: Node, read_at: float, has_tag: bool) -> bool:
    changed, modified = seconds_of(node["ctime"]), seconds_of(node["mtime"])
    # A snapshot without the tag may have taken stale contents from its own parent, before the file's date had passed.
    return max(changed, modified) >= read_at or (not has_tag and changed <= modified)


def read_times(snapshot: Node, tag: str) -> list[str]:
    return [one.partition(":")[2] for one in snapshot.get("tags", []) if one.startswith(tag)]


def find(request: Request) -> dict[str, object]:
    """Returns restic's patterns for these files, and the size of the files."""
    paths: set[Path] = set()
    size, read_at, has_tag = 0, 0.0, False
    try:
        with whole_output([*request["restic"], "ls", request["parent"]]) as output:
            for node in map(json.loads, output):
                if "path" not in node:
                    times = read_times(node, request["tag"])
                    read_at, has_tag = min(map(seconds_of, [*times, node["time"], request["now"]])), bool(times)
                elif node.get("size") and is_doubtful(node, read_at, has_tag):
                    size += node["size"]
                    add_path(paths, tuple(node["path"].split("/")[2:]))
    except ProgramFailed as failure:
        # A damaged parent must not prevent further backups. restic's other exit codes concern the whole repository.
        if failure.code != 1:
            raise
        paths = {()}
    # restic lists each byte that is not valid UTF-8 as a replacement character.
    names = (literal("/".join(path)).replace("\ufffd", "?") or "*" for path in paths)
    return dict(patterns=[f"{literal(request['directory'])}/{name}" for name in names], bytes=size)
