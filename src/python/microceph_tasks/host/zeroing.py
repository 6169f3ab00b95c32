"""Zeroes the storage of a purged OSD. src/ceph/disks/zeroing/README.md describes the rules."""

from __future__ import annotations

import ctypes
import errno
import itertools
import mmap
import os
import stat
import subprocess
import time
from collections.abc import Iterator

from ..runner import Refusal, Request, send

MIB = 1 << 20
BLOCK = 4096
CHUNK = 8 * MIB
RANGE = 1024 * MIB
# The part at each end of a device in which other programs put their signatures.
END = 2 * MIB
ZEROS = bytes(CHUNK)
# FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE. Unlike BLKZEROOUT, it fails where the kernel would write the zeros itself.
PUNCH_HOLE = 3


def is_zero(data: bytes) -> bool:
    return ZEROS.startswith(data)


def changed(reason: str) -> Refusal:
    return Refusal("DISK_CHANGED", reason)


class Store:
    """An open device or file. Direct I/O needs the aligned buffers."""

    def __init__(self, descriptor: int, size: int) -> None:
        self.descriptor = descriptor
        self.size = size
        self.buffer = memoryview(mmap.mmap(-1, CHUNK))
        self.zeros = memoryview(mmap.mmap(-1, CHUNK))

    def read(self, offset: int, length: int) -> bytes:
        """An unplugged disk has the size zero, so it answers with no data instead of an error."""
        count = os.preadv(self.descriptor, [self.buffer[:length]], offset)
        if count < min(length, self.size - offset):
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return bytes(self.buffer[:count])

    def write_zeros(self, offset: int, length: int) -> None:
        if os.pwritev(self.descriptor, [self.zeros[:length]], offset) != length:
            raise OSError(errno.EIO, os.strerror(errno.EIO))

    def used_runs(self, offset: int, length: int) -> Iterator[tuple[int, int]]:
        """The runs of blocks that are not zero. A chunk that cannot be read counts as one run."""
        try:
            data = self.read(offset, length)
        except OSError:
            yield offset, length
            return
        if is_zero(data):
            return
        blocks = range(0, len(data), BLOCK)
        for is_empty, run in itertools.groupby(blocks, lambda at: is_zero(data[at : at + BLOCK])):
            if not is_empty:
                starts = list(run)
                yield offset + starts[0], min(starts[-1] + BLOCK, len(data)) - starts[0]

    def overwrite(self, start: int, end: int) -> list[int]:
        """Writes only where data is, so that a thin disk stays thin. Returns one written offset for each chunk."""
        written = []
        for offset in range(start, end, CHUNK):
            runs = list(self.used_runs(offset, min(CHUNK, end - offset)))
            for run in runs:
                self.write_zeros(*run)
            written += [at for at, _ in runs[:1]]
        os.fsync(self.descriptor)
        return written

    def first_data(self, offsets: list[int]) -> int | None:
        return next((at for at in offsets if not is_zero(self.read(at, BLOCK))), None)


def spread(start: int, end: int, count: int) -> list[int]:
    """The offsets of evenly spread blocks, including the first and the last."""
    last = (end - start - 1) // BLOCK
    return sorted({start + last * n // (count - 1) * BLOCK for n in range(count)}) if end > start else []


def can_discard(descriptor: int) -> bool:
    """A device that cannot discard would allocate the whole range that it is asked to zero."""
    number = os.fstat(descriptor).st_rdev
    directory = f"/sys/dev/block/{os.major(number)}:{os.minor(number)}"
    disk = f"{directory}/.." if os.path.exists(f"{directory}/partition") else directory
    try:
        with open(f"{disk}/queue/discard_max_bytes") as file:
            return int(file.read()) > 0
    except OSError:
        return False


def punch(store: Store, start: int, end: int) -> bool:
    """Whether the range reads as zeros after a hole was punched."""
    fallocate = ctypes.CDLL(None).fallocate64
    fallocate.argtypes = [ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64]
    if fallocate(store.descriptor, PUNCH_HOLE, start, end - start) != 0:
        return False
    os.fsync(store.descriptor)
    return store.first_data(spread(start, end, 16)) is None


def check_signatures(descriptor: int) -> None:
    """
    blkid exits with 2 if it finds nothing, but also after an error, which names the device. For a partition, it also
    prints the entry of the partition table.
    """
    # blkid silently skips a path that is missing, and udev may be replacing the device's link.
    path = f"/proc/self/fd/{descriptor}"
    command = ["blkid", "--probe", "--output", "export", path]
    found = subprocess.run(command, capture_output=True, check=False, pass_fds=[descriptor])
    errors = found.stderr.decode(errors="replace").strip()
    if found.returncode not in (0, 2, 8) or (found.returncode == 2 and path in errors):
        raise RuntimeError(f"blkid ended with {found.returncode}: {errors}")
    tags = [line for line in found.stdout.splitlines() if line and not line.startswith((b"DEVNAME=", b"PART_ENTRY_"))]
    if found.returncode == 8 or tags:
        raise changed("it now has a file system, a partition table or another signature")


def check_unused(store: Store, request: Request, done: int, samples: int) -> None:
    """An exclusive open does not stop dd or a hypervisor, so this check is repeated before every range."""
    first = store.read(0, BLOCK)
    if not first.startswith(request["begins"].encode()):
        raise changed("the mark that the erasure put at its start is missing")
    if not request["isMarked"]:
        return
    size = request["bytes"]
    ends = [first[len(request["begins"]) :], store.read(BLOCK, END - BLOCK), store.read(max(BLOCK, size - END), END)]
    if not all(map(is_zero, ends)) or store.first_data(spread(BLOCK, done, samples)) is not None:
        raise changed("another program has written to the part that was already erased")


def zero_ranges(store: Store, request: Request) -> None:
    size, done = request["bytes"], max(BLOCK, request["doneBytes"])
    if os.lseek(store.descriptor, 0, os.SEEK_END) != size:
        raise changed("its size has changed")
    check_unused(store, request, done, 256)
    if request["isMarked"]:
        check_signatures(store.descriptor)
    if request["doneBytes"] == size:
        store.write_zeros(0, BLOCK)
        os.fsync(store.descriptor)
        if store.first_data([0]) is not None:
            raise Refusal("DISK_FAULTY", "it does not store what is written to it")
        return
    punches = can_discard(store.descriptor)
    while done < size:
        end = min((done // RANGE + 1) * RANGE, size)
        punches = punches and punch(store, done, end)
        if not punches and store.first_data(store.overwrite(done, end)) is not None:
            raise Refusal("DISK_FAULTY", "it does not store what is written to it")
        done = end
        check_unused(store, request, done, 4)
        send(progress=done)


def open_exclusively(path: str) -> int:
    """A scan of the disks holds each of them for a moment."""
    for _ in range(10):
        try:
            return os.open(path, os.O_RDWR | os.O_DIRECT | os.O_EXCL)
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
        time.sleep(0.05)
    raise Refusal("DISK_IN_USE", "another program is using it")


def device(request: Request) -> bool:
    """
    Zeroes a device from `doneBytes` on. The first block identifies the device, so it is zeroed only by a further call,
    in which `doneBytes` is the device's size.
    """
    try:
        descriptor = open_exclusively(request["path"])
        if not stat.S_ISBLK(os.fstat(descriptor).st_mode):
            raise changed("it is not a block device")
        zero_ranges(Store(descriptor, request["bytes"]), request)
    except OSError as error:
        raise Refusal("DISK_FAULTY", f"it cannot be read or written ({error.strerror})") from error
    return True


def file(request: Request) -> bool:
    """Overwrites the data of a loop file. A punched hole would leave that data in the free space of the system disk."""
    try:
        # The OSD's user can replace the file with a link to any other file.
        descriptor = os.open(request["path"], os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK)
        found = os.fstat(descriptor)
        if not stat.S_ISREG(found.st_mode) or found.st_nlink != 1:
            raise changed("it is not a plain file, or it has a second name")
        store, offset = Store(descriptor, found.st_size), 0
        while offset < found.st_size:
            start = os.lseek(descriptor, offset, os.SEEK_DATA)
            offset = min(start + 8 * CHUNK, found.st_size)
            store.overwrite(start, offset)
    except OSError as error:
        # SEEK_DATA reports ENXIO after the last data.
        if error.errno != errno.ENXIO:
            raise Refusal("DISK_FAULTY", f"it cannot be read or written ({error.strerror})") from error
    return True
