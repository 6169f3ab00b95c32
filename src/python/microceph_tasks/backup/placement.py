"""Decides whether the current directory counts as empty for a restore, and merges restored files into it.

What another restore has left does not count as content, so that the order of restores does not matter. `shares` is the
relative path of the directory with the shares if the current directory is the root of a file system, or else None.
"""

import errno
import os
import posixpath
import re
import shutil
import stat

from ..ceph import metadata as cephfs_metadata
from ..snapshots.names import FORK_PREFIX, Naming
from ..snapshots.names import TEMPORARY_PREFIX as STAGING_PREFIX
from ..snapshots.paths import is_present
from .contents import Contents

DIRECTORY = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
COPY_NAME = re.compile(r"restored-\d{8}-\d{4}(-\d+)?")
# Ceph's manager keeps the subvolume groups here. The shares are one group, and each folder is another.
VOLUMES = "volumes"
MANAGER_STATE = re.compile(r"volumes/(_deleting|_index|[_$][^/]*\.meta)")


def is_directory(path: str) -> bool:
    return os.path.isdir(path) and not os.path.islink(path)


def is_manager_state(path: str, shares: str | None) -> bool:
    return shares is not None and MANAGER_STATE.fullmatch(path) is not None


def is_mergeable(path: str, shares: str | None) -> bool:
    return shares is not None and VOLUMES in (path, posixpath.dirname(path))


def is_vacant(shares: str | None, directory: str = "") -> bool:
    """Whether the directory holds nothing except restores, shares, empty folders and the manager's own state."""
    with os.scandir(directory or ".") as entries:
        for entry in entries:
            path = posixpath.join(directory, entry.name)
            is_restore = path.startswith(STAGING_PREFIX) or COPY_NAME.fullmatch(path)
            if is_restore or path == shares or is_manager_state(path, shares):
                continue
            if not (is_mergeable(path, shares) and is_directory(path) and is_vacant(shares, path)):
                return False
    return True


def lacks_anything(contents: Contents, shares: str | None, directory: str = "") -> bool:
    """Whether `merge` would add anything to a vacant directory."""
    for name in contents.names_in(directory):
        path = posixpath.join(directory, name)
        if is_manager_state(path, shares):
            continue
        if not is_present(path):
            return True
        if is_mergeable(path, shares) and is_directory(path) and lacks_anything(contents, shares, path):
            return True
    return False


def changed_permissions(tree: str, shares: str | None, directory: str = "") -> list[str]:
    """Describes each existing directory whose owner, mode or extended attributes `merge` would change."""

    def permissions(path: str) -> str:
        status = os.lstat(path)
        return f"owner {status.st_uid}:{status.st_gid}, mode {stat.S_IMODE(status.st_mode):o}"

    def attributes(path: str) -> set[tuple[str, bytes]]:
        return {(name, os.getxattr(path, name)) for name in os.listxattr(path)}

    live = directory or "."
    is_kept = permissions(tree) == permissions(live) and attributes(tree) <= attributes(live)
    changes = [] if is_kept else [f"/{directory} (formerly {permissions(live)})"]
    for entry in sorted(os.listdir(tree)):
        path, staged = posixpath.join(directory, entry), f"{tree}/{entry}"
        is_merged = is_mergeable(path, shares) and not is_manager_state(path, shares)
        if is_merged and is_directory(staged) and is_directory(path):
            changes += changed_permissions(staged, shares, path)
    return changes


def merge(tree: str, naming: Naming, shares: str | None, directory: str = "", into: str = ".") -> bool:
    """Moves the entries of `tree` whose names are free. If none is left, it removes `tree` and returns True."""
    status = os.lstat(tree)
    cephfs_metadata.chown(into, status.st_uid, status.st_gid)
    os.chmod(into, stat.S_IMODE(status.st_mode))
    for attribute in os.listxattr(tree):
        cephfs_metadata.set_attribute(into, attribute, os.getxattr(tree, attribute))
    taken = set(map(naming.key, os.listdir(into)))
    # A resource fork stays with its file, and moves first, so that the file appears whole.
    for entry in sorted(os.listdir(tree), key=lambda one: not one.startswith(FORK_PREFIX)):
        owner = entry.removeprefix(FORK_PREFIX) if naming.is_served_by_smb else entry
        path, staged, target = posixpath.join(directory, entry), f"{tree}/{entry}", f"{into}/{entry}"
        if taken.isdisjoint(map(naming.key, (entry, owner))) and not is_present(target):
            try:
                os.rename(staged, target)
            except OSError as error:
                # Nothing can be moved into a folder that has a quota.
                if error.errno != errno.EXDEV:
                    raise
        elif is_manager_state(path, shares):
            (shutil.rmtree if is_directory(staged) else os.unlink)(staged)
        elif is_mergeable(path, shares) and is_directory(staged) and is_directory(target):
            # A client could replace the directory with a link, so only its descriptor may be used.
            descriptor = os.open(target, DIRECTORY)
            merge(staged, naming, shares, path, f"/proc/self/fd/{descriptor}")
            os.close(descriptor)
    if os.listdir(tree):
        return False
    os.rmdir(tree)
    return True
