"""Restores the paths that fitted into Linux's limit in the backup's mount, but exceed it in the staging directory."""

import os
import posixpath

from ..runner import ProgramFailed, Request
from ..snapshots.paths import required, split
from .deep_trees import LONGEST_PATH_BYTES, SHORT_PATH_BYTES
from .owners import restoring_owners, run_restore
from .stages import literal
from .stored import nodes


def deep_directories(request: Request, target: str, paths: list[str]) -> set[str]:
    """For each path that is too long below `target`, the directory halfway down. None of them contains another."""
    found = set()
    for node in nodes(request, request["snapshot"], "--recursive", *paths):
        path = os.fsencode(node["path"])
        if len(target) + len(path) > LONGEST_PATH_BYTES:
            found.add(os.fsdecode(path[: path.rindex(b"/", 0, SHORT_PATH_BYTES)]))
    return found


def restore_paths(request: Request, paths: list[str], target: str, descriptor: int) -> None:
    """Restores some paths of the snapshot, or without paths all of it. `target` lies below `descriptor`."""
    with restoring_owners(request, target):
        restore_files(request, paths, target, descriptor)


def restore_files(request: Request, paths: list[str], target: str, descriptor: int) -> None:
    restore = [*request["restic"], "restore", "--sparse"]
    includes = [f"--include={literal(path)}" for path in paths]
    try:
        run_restore([*restore, request["snapshot"], *includes, "--target", target], descriptor)
        return
    except ProgramFailed:
        deep = deep_directories(request, target, paths)
        if not deep:
            raise
    for directory in deep:
        parent, name = posixpath.split(directory)
        inner = [path[len(directory) :] for path in paths if path.startswith(f"{directory}/")]
        os.makedirs(target + directory, exist_ok=True)
        with required(descriptor, [posixpath.basename(target), *split(parent)], "a directory is missing") as opened:
            options = [f"--target=/proc/self/fd/{opened}/{name}", *(f"--include={literal(one)}" for one in inner)]
            run_restore([*restore, f"{request['snapshot']}:{directory}", *options], opened)
        # The last run restores the directory's own attributes, and leaves its contents alone.
        contents = f"{literal(directory)}/*"
        only_directory = [f"--include={literal(directory)}", f"--include=!{contents}"]
        includes += only_directory if paths else [f"--exclude={contents}"]
    run_restore([*restore, request["snapshot"], *includes, "--target", target], descriptor)
