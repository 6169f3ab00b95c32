"""Copies and compares single directory entries, with their owners, modes, times and extended attributes."""

from __future__ import annotations

import errno
import os
import re
import stat
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from ..ceph import metadata as cephfs_metadata
from ..shares.repaired import REPAIR_MARK
from .names import DAMAGED_SUFFIX
from .paths import opened, status_of
from .space import ceph_attribute

# The size of a CephFS object.
BLOCK_BYTES = 4 * 1024 * 1024
# Ceph takes some seconds for each level of directories until a deleted file no longer counts towards a quota.
QUOTA_PATIENCE_SECONDS = 60
QUOTA_POLL_SECONDS = 0.25
QUOTAS = ("quota.max_bytes", "quota.max_files")
# See share-erasure.ts.
SHARE_ERASURE_POOL = re.compile(r"\.erasure-\d+-\d+$")


class Entry(NamedTuple):
    """A name in an open directory. The name "." stands for the directory itself."""

    directory: int
    name: str

    @property
    def path(self) -> str:
        """A path for calls that take no directory descriptor. No client can redirect its parent directories."""
        return f"/proc/self/fd/{self.directory}/{self.name}"

    def status(self) -> os.stat_result | None:
        return status_of(self.directory, self.name)


def read_attributes(entry: Entry) -> dict[str, bytes]:
    """The extended attributes, which include access control lists, and Samba's DOS attributes and named streams."""
    names = os.listxattr(entry.path, follow_symlinks=False)
    copied = (name for name in names if not name.startswith("ceph.") and name != REPAIR_MARK)
    return {name: os.getxattr(entry.path, name, follow_symlinks=False) for name in copied}


def copy_metadata(source: Entry, status: os.stat_result, target: Entry, descriptor: int | None) -> None:
    """Without a descriptor, the mode is not set, because chmod would follow a symbolic link."""
    where: int | str = target.path if descriptor is None else descriptor
    follow = descriptor is not None
    # A change of owner clears the set-user-ID bit and file capabilities, so it comes first.
    cephfs_metadata.chown(where, status.st_uid, status.st_gid, follow_symlinks=follow)
    desired, present = read_attributes(source), read_attributes(target)
    for name in present.keys() - desired.keys():
        cephfs_metadata.set_attribute(where, name, None, follow_symlinks=follow)
    for name, value in desired.items():
        if present.get(name) != value:
            cephfs_metadata.set_attribute(where, name, value, follow_symlinks=follow)
    # An access list sets the mode too, so the mode comes after it.
    if descriptor is not None:
        os.chmod(descriptor, stat.S_IMODE(status.st_mode))
    os.utime(where, ns=(status.st_atime_ns, status.st_mtime_ns), follow_symlinks=follow)


def copy_ceph_attributes(source: int, target: int, *names: str) -> None:
    """Copies layouts and quotas, which Ceph does not list. A layout applies only to data that is written later."""
    for name in names:
        value = ceph_attribute(source, name)
        if value is None or value in ("0", ceph_attribute(target, name)):
            continue
        # Inside a confined client's folder, the client can read only the data in that folder's RADOS namespace.
        if "pool_namespace=" in value and has_namespace(target):
            value = " ".join(field for field in value.split() if not field.startswith("pool_namespace="))
        os.setxattr(target, f"ceph.{name}", value.encode())


def has_namespace(entry: int) -> bool:
    """Whether a file's data, or the data of new files in a directory, goes to a RADOS namespace."""
    layout = ceph_attribute(entry, "dir.layout" if stat.S_ISDIR(os.fstat(entry).st_mode) else "file.layout")
    if layout is not None:
        return "pool_namespace=" in layout
    # Ceph does not report the layout that a directory inherits.
    with opened(entry, "..") as parent:
        is_root = os.fstat(parent).st_dev != os.fstat(entry).st_dev or os.path.sameopenfile(parent, entry)
        return not is_root and has_namespace(parent)


class CopyEvents(NamedTuple):
    on_bytes: Callable[[int], None]
    # Called before a write that the quota has refused is tried again.
    on_quota: Callable[[], None]


def create_copy(source: Entry, status: os.stat_result, target: Entry, events: CopyEvents) -> None:
    """Copies anything but a directory to a name that does not exist. A file is durable when this returns."""
    if stat.S_ISREG(status.st_mode):
        with opened(*source, os.O_RDONLY) as reader, opened(*target, os.O_WRONLY | os.O_CREAT | os.O_EXCL) as writer:
            # After `share set --erasure`, a restored file is a new file, whichever pool the original is in.
            if not SHARE_ERASURE_POOL.search(ceph_attribute(writer, "file.layout.pool") or ""):
                copy_ceph_attributes(reader, writer, "file.layout")
            copy_data(reader, writer, status.st_size, events)
            copy_metadata(source, status, target, writer)
            os.fsync(writer)
        return
    if stat.S_ISLNK(status.st_mode):
        os.symlink(os.readlink(source.path), target.name, dir_fd=target.directory)
    else:
        cephfs_metadata.mknod(target.directory, target.name, status.st_mode, status.st_rdev)
    copy_metadata(source, status, target, None)


def within_quota(write: Callable[[], int | None], on_quota: Callable[[], None]) -> int:
    """Repeats a write while the quota refuses it, for a limited time. Returns the number of bytes written."""
    end = time.monotonic() + QUOTA_PATIENCE_SECONDS
    while True:
        try:
            return write() or 0
        except OSError as error:
            if error.errno != errno.EDQUOT or time.monotonic() > end:
                raise
        on_quota()
        time.sleep(QUOTA_POLL_SECONDS)


def copy_data(reader: int, writer: int, size: int, events: CopyEvents) -> None:
    """Leaves a hole for each block of zeros, so that a sparse file stays sparse."""
    offset = 0
    while block := os.read(reader, BLOCK_BYTES):
        if block != bytes(len(block)):
            written = 0
            while written < len(block):
                written += within_quota(partial(os.pwrite, writer, block[written:], offset + written), events.on_quota)
        offset += len(block)
        events.on_bytes(len(block))
    if offset != size:
        raise OSError(f"read {offset} bytes instead of {size}")
    within_quota(partial(os.ftruncate, writer, size), events.on_quota)


def version_of(status: os.stat_result) -> tuple[int, ...]:
    """What an ordinary change of an entry alters. The change time is left out, because each hard link alters it."""
    return (status.st_mode, status.st_uid, status.st_gid, status.st_size, status.st_mtime_ns, status.st_rdev)


def is_unwritten(source: Entry, status: os.stat_result, present: os.stat_result) -> bool:
    """Whether the change time proves that a file was not written after its snapshot.

    While a file is dated in the future, a write changes neither of its times (see backup/doubtful_files.py).
    """
    is_same = present.st_ctime_ns == status.st_ctime_ns
    return is_same and status.st_ctime < float(ceph_attribute(source.directory, "snap.btime") or 0)


def inode_of(status: os.stat_result) -> int:
    """ceph-fuse marks the snapshot in the upper 16 bits of an inode number."""
    return status.st_ino % (1 << 48)


def has_lost_contents(entry: Entry, status: os.stat_result, lost_inodes: set[int]) -> bool:
    """Reading proves nothing, because a lost part can be an older version. The suffix already reports the damage."""
    has_contents = stat.S_ISREG(status.st_mode) and status.st_size > 0
    return has_contents and inode_of(status) in lost_inodes and not entry.name.endswith(DAMAGED_SUFFIX)


def is_identical(source: Entry, status: os.stat_result, target: Entry) -> bool:
    """Compares anything but directories. The modification time proves nothing, because a program can forge it."""
    present = target.status()
    if present is None or version_of(present) != version_of(status):
        return False
    if read_attributes(source) != read_attributes(target):
        return False
    if stat.S_ISLNK(status.st_mode):
        return os.readlink(source.path) == os.readlink(target.path)
    if not stat.S_ISREG(status.st_mode) or is_unwritten(source, status, present):
        return True
    with opened(*source, os.O_RDONLY) as first, opened(*target, os.O_RDONLY) as second:
        while block := os.read(first, BLOCK_BYTES):
            if block != os.read(second, len(block)):
                return False
    return True
