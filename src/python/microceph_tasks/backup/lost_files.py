"""Finds the files whose data pool was deleted. In a snapshot, such a file reads as zeros, without an error."""

import os
import stat
from collections.abc import Iterator

from ..runner import Request
from ..snapshots.names import TEMPORARY_PREFIX as STAGING_PREFIX
from .stages import literal
from .streams import report


def lost_files(pools: list[str], excluded: list[str], directory: str = "") -> Iterator[tuple[str, str]]:
    """The path of everything that is not known to be in one of the pools, with the reason."""
    for name in os.listdir(directory or "."):
        path = directory + name
        if path in excluded or path.startswith(STAGING_PREFIX):
            continue
        try:
            status = os.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                yield from lost_files(pools, excluded, f"{path}/")
            elif stat.S_ISREG(status.st_mode) and status.st_size > 0:
                # Ceph shows a deleted pool as its ID.
                pool = os.getxattr(path, "ceph.file.layout.pool").decode()
                if pool not in pools:
                    yield path, f"its data pool {pool} was deleted"
        except OSError as error:
            yield path, str(error.strerror).lower()


def lost_file_arguments(request: Request) -> list[str]:
    """Reports the lost files, and returns restic's arguments that leave them out."""
    arguments: list[str] = []
    for path, reason in [] if request["pools"] is None else lost_files(request["pools"], request["excluded"]):
        # A name that is not valid UTF-8 could not be passed to restic.
        if len(arguments) == request["most_unreadable"] or not path.isprintable():
            raise OSError(f"{path!r} cannot be read ({reason}); restore or delete all files with that error")
        report("lost", item=path, message=reason)
        arguments.append("--exclude=" + literal(f"{os.getcwd()}/{path}"))
    return arguments
