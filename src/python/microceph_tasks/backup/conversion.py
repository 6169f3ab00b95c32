"""Adapts restored files to a share whose writer has changed since the backup, while they are hidden from clients."""

import os
import stat

from ..ceph import metadata as cephfs_metadata
from ..shares.repaired import REPAIR_MARK, repair_mark, repaired_mode, repaired_names
from ..snapshots.names import FORK_PREFIX, Naming
from ..snapshots.paths import is_present
from .deep_trees import entries_from


def adapt_top(tree: str, has_new_writer: bool) -> None:
    """Prepares a restored directory whose owner, mode and attributes the current directory is about to get."""
    if repair_mark(tree) is not None and repair_mark(".") is not None:
        os.removexattr(tree, REPAIR_MARK)
    if has_new_writer:
        present = os.stat(".")
        cephfs_metadata.chown(tree, present.st_uid, present.st_gid)
        os.chmod(tree, stat.S_IMODE(present.st_mode))


def repair_tree(tree: str, naming: Naming, owner: int) -> None:
    """Idempotent."""
    for _, path, status in entries_from(tree):
        mode = repaired_mode(status.st_mode, status.st_uid, owner)
        if mode is not None:
            if not stat.S_ISLNK(status.st_mode):
                os.chmod(path, mode)
            cephfs_metadata.chown(path, owner, owner, follow_symlinks=False)
        if stat.S_ISDIR(status.st_mode):
            repair_names(path, status, naming)


def repair_names(directory: str, status: os.stat_result, naming: Naming) -> None:
    new_names = repaired_names(os.listdir(directory), naming)
    # A resource fork comes first, because its new name is derived from its file's old name.
    for name in sorted(new_names, key=lambda one: not one.startswith(FORK_PREFIX)):
        if not is_present(f"{directory}/{new_names[name]}"):
            os.rename(f"{directory}/{name}", f"{directory}/{new_names[name]}")
    if new_names:
        os.utime(directory, ns=(status.st_atime_ns, status.st_mtime_ns))
