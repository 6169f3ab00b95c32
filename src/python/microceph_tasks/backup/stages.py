"""Divides the first copy of a large directory into stages, because restic has no checkpoints.

A stage holds all files up to one path, in sorted order, and is the parent of the next stage. The last snapshot excludes
nothing, so a mistake here can cost time, but never a file.
"""

import os
import re
from collections.abc import Iterator

from ..runner import Request
from .streams import report


def recursive_bytes(directory: str) -> int:
    """CephFS's estimate of the size of a directory; 0 if there is none."""
    try:
        return int(os.getxattr(directory, "ceph.dir.rbytes"))
    except (OSError, ValueError):
        return 0


def files_after(directory: str, after: list[str], excluded: list[str]) -> Iterator[tuple[str, int]]:
    """The paths and sizes of the files that follow the path `after`, which is given as its components."""
    try:
        with os.scandir(directory or ".") as listing:
            entries = sorted((one for one in listing if [one.name] >= after[:1]), key=lambda one: one.name)
        for entry in entries:
            path, is_on_path = directory + entry.name, [entry.name] == after[:1]
            if path in excluded:
                continue
            if entry.is_dir(follow_symlinks=False):
                yield from files_after(f"{path}/", after[1:] if is_on_path else [], excluded)
            elif not is_on_path:
                yield path, entry.stat(follow_symlinks=False).st_size
    except OSError:
        # restic reports what cannot be read.
        return


def end_of_stage(after: str, size: int, excluded: list[str]) -> str | None:
    """The file that completes `size` bytes; None if no file follows it."""
    end = None
    for path, file_size in files_after("", after.split("/") if after else [], excluded):
        if end is not None:
            return end
        size -= file_size
        # A name that is not valid UTF-8 could not be passed to restic.
        if size <= 0 and path.isprintable():
            end = path
    return None


def literal(text: str) -> str:
    """restic's patterns treat these characters as syntax."""
    return re.sub(r"[\\*?[]", r"\\\g<0>", text)


def patterns_after(end: str) -> Iterator[str]:
    """Patterns for all paths that follow `end`. Their number does not depend on the number of files."""
    directory = os.getcwd()
    for name in end.split("/"):
        for index, character in enumerate(name):
            yield literal(f"{directory}/{name[:index]}") + f"[^\x01-\\{character}]*"
        directory += f"/{name}"
        yield literal(directory) + "?*"


def estimated_bytes(excluded: list[str]) -> int:
    return max(0, recursive_bytes(".") - sum(map(recursive_bytes, excluded)))


def needs_stages(stage: Request, total: int) -> bool:
    """A stage makes restic read the stored files after its end again, which pays only if most of the data is new."""
    return stage["storedBytes"] is None or total > 2 * stage["storedBytes"] + stage["bytes"]


def stage_arguments(request: Request, total: int) -> list[str]:
    """Reports the end of the next stage, and returns restic's arguments for it. The last stage has neither."""
    stage = request["stage"]
    if not needs_stages(stage, total):
        return []
    end = end_of_stage(stage["after"], stage["bytes"], request["excluded"])
    if end is None:
        return []
    report("stage", end=end)
    return [f"--exclude={pattern}" for pattern in patterns_after(end)]
