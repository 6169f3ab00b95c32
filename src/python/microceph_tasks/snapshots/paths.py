"""Opens paths below a directory without ever following a symbolic link, even one that a client creates meanwhile."""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from ..runner import Refusal


def split(path: str) -> list[str]:
    return [name for name in path.split("/") if name not in ("", ".")]


def status_of(directory: int | None, name: str) -> os.stat_result | None:
    """The status of an entry itself, or None if the entry or its directory does not exist."""
    if directory is None:
        return None
    try:
        return os.stat(name, dir_fd=directory, follow_symlinks=False)
    except OSError as error:
        if error.errno in (errno.ENOENT, errno.ENAMETOOLONG):
            return None
        raise


def is_present(path: str) -> bool:
    """Like `os.path.lexists`, but an error that says nothing about the entry is raised."""
    try:
        os.lstat(path)
    except OSError as error:
        if error.errno in (errno.ENOENT, errno.ENOTDIR, errno.ENAMETOOLONG):
            return False
        raise
    return True


def is_directory(status: os.stat_result | None) -> bool:
    return status is not None and stat.S_ISDIR(status.st_mode)


@contextmanager
def opened(directory: int, name: str, flags: int = os.O_RDONLY | os.O_DIRECTORY) -> Iterator[int]:
    """Opens one entry, by default a directory. O_NONBLOCK keeps a named pipe from blocking the call."""
    descriptor = os.open(name, flags | os.O_NOFOLLOW | os.O_NONBLOCK, 0o600, dir_fd=directory)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def walked(start: int | None, names: Sequence[str]) -> Iterator[int | None]:
    """Opens a directory below another one. Yields None if a part of the path is missing or is not a directory."""
    if start is None or not names:
        yield start
    elif is_directory(status_of(start, names[0])):
        with opened(start, names[0]) as child, walked(child, names[1:]) as found:
            yield found
    else:
        yield None


@contextmanager
def required(start: int, names: Sequence[str], missing: str, cause: str | None = None) -> Iterator[int]:
    """Like `walked`, but raises NOT_FOUND with the given message and cause."""
    with walked(start, names) as found:
        if found is None:
            raise Refusal("NOT_FOUND", missing, cause)
        yield found


def has_entry(start: int, names: Sequence[str]) -> bool:
    with walked(start, names[:-1]) as parent:
        return status_of(parent, names[-1]) is not None


def names_in(start: int | None, names: Sequence[str]) -> list[str]:
    """Lists a directory below another one. The list is empty if there is no such directory."""
    with walked(start, names) as directory:
        return [] if directory is None else os.listdir(directory)


def refuse_detour(start: int, names: Sequence[str]) -> None:
    """Raises RESTORE_REFUSED if a part of the path exists, but is not a directory."""
    for depth, name in enumerate(names):
        with walked(start, names[:depth]) as parent:
            status = status_of(parent, name)
        if status is not None and not is_directory(status):
            kind = "a symbolic link" if stat.S_ISLNK(status.st_mode) else "a file"
            path = "/".join(names[: depth + 1])
            raise Refusal("RESTORE_REFUSED", f"{path} is now {kind}, not a directory; choose another path with --to")


def remove_tree(directory: int, name: str) -> None:
    """Removes an entry with everything below it. Idempotent."""
    status = status_of(directory, name)
    if is_directory(status):
        with opened(directory, name) as child:
            for entry in os.listdir(child):
                remove_tree(child, entry)
        os.rmdir(name, dir_fd=directory)
    elif status is not None:
        os.unlink(name, dir_fd=directory)
