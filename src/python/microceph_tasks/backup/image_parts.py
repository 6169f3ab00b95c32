"""An image as parts of 4 MiB, each named after its number.

A part's stamp comes from the versions of the RADOS objects that hold it. `rbd diff` would need a snapshot that stays
between two backups, which would use space and make `rbd rm` fail.
"""

import functools
import random
import threading
import time
from collections.abc import Iterator
from concurrent import futures
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ..runner import Request
from .fuse import unshare_mounts
from .parts import Totals, save_parts, stamp_of, stored_parts
from .parts_mount import Part
from .streams import report, sample_of

PART_BYTES = 4 * 1024 * 1024
PARTS_PER_DIRECTORY = 100
# The names of further parts would not sort in the order of their numbers.
MOST_PARTS = 10**8
PARALLEL_STATS = 16
REMOVAL_SECONDS = 30
ZEROS = bytes(PART_BYTES)

# An object's version, size and modification time.
ObjectState = tuple[int, int, int]


def directory_of(number: int) -> str:
    return f"{number // 10_000:04}/{number // PARTS_PER_DIRECTORY % 100:02}"


class ImageParts:
    def __init__(self, cluster: Any, image: Any, request: Request) -> None:
        self._cluster, self._image, self._namespace = cluster, image, request["namespace"]
        self._snapshot = None if request["snapshot"] is None else image.snap_get_id(request["snapshot"])
        self._pool, self._prefix = image.data_pool_id(), image.block_name_prefix()
        self._digits = 12 if image.old_format() else 16
        self._stripes = image.stripe_count()
        # Each such range of the image is striped over `_stripes` objects of its own.
        self._period = image.stat()["obj_size"] * self._stripes
        self._local, self._threads = threading.local(), ThreadPoolExecutor(PARALLEL_STATS)
        self.size: int = image.size()
        # Up to this offset, a clone reads an object that it lacks from its parent, which never changes.
        self.overlap: int = image.overlap()
        self.count = -(-self.size // PART_BYTES)
        if self.count > MOST_PARTS:
            raise OSError("the image is larger than 381 TiB")

    def directories(self) -> dict[str, Totals]:
        return {
            directory_of(first): Totals(
                min(PARTS_PER_DIRECTORY, self.count - first),
                min(PARTS_PER_DIRECTORY * PART_BYTES, self.size - first * PART_BYTES),
            )
            for first in range(0, self.count, PARTS_PER_DIRECTORY)
        }

    def parts_in(self, directory: str) -> list[Part]:
        first = int(directory.replace("/", "")) * PARTS_PER_DIRECTORY
        return list(self._threads.map(self.part, range(first, min(self.count, first + PARTS_PER_DIRECTORY))))

    def part(self, number: int) -> Part:
        begin, end = number * PART_BYTES, min(self.size, (number + 1) * PART_BYTES)
        objects = range(begin // self._period * self._stripes, -(-end // self._period) * self._stripes)
        states = [self._state(one) for one in objects]
        inherited = max(0, min(end, self.overlap) - begin)
        mtime = max((state[2] for state in states if state), default=0)
        read = functools.partial(self._read, begin, end, is_hole=not (inherited or any(states)))
        return Part(f"{number:08}", end - begin, mtime, stamp_of(self._prefix, inherited, states), read)

    def _state(self, number: int) -> ObjectState | None:
        """Every write gives an object a higher version. A snapshot of the object keeps the version that it had."""
        import rados

        # The version of the last operation belongs to the I/O context, so each thread needs its own.
        if not hasattr(self._local, "ioctx"):
            self._local.ioctx = self._cluster.open_ioctx2(self._pool)
            self._local.ioctx.set_namespace(self._namespace)
            if self._snapshot is not None:
                self._local.ioctx.set_read(self._snapshot)
        try:
            size, mtime = self._local.ioctx.stat(f"{self._prefix}.{number:0{self._digits}x}")
        except rados.ObjectNotFound:
            return None
        return self._local.ioctx.get_last_version(), size, max(0, int(time.mktime(mtime)))

    def _read(self, begin: int, end: int, *, is_hole: bool) -> Iterator[bytes]:
        data = self._image.read(begin, end - begin)
        if len(data) != end - begin:
            raise OSError(f"Ceph returned only {len(data)} bytes of the image at the offset {begin}")
        # Otherwise the part would never be read again.
        if is_hole and not ZEROS.startswith(data):
            raise OSError(f"the image has data at the offset {begin}, but its RADOS object was not found")
        yield data


def save_image(request: Request) -> None:
    unshare_mounts()
    # The other tasks do not need to load Ceph's libraries.
    import rados
    import rbd

    from .image_metadata import metadata_of

    # Nothing is closed, because closing would wait for reads that hang. The process ends after the task.
    cluster = rados.Rados(conffile=request["conf"], conf={**request["settings"], "rbd_cache": "false"})
    cluster.connect()
    ioctx = cluster.open_ioctx(request["pool"])
    ioctx.set_namespace(request["namespace"])
    opened = functools.partial(rbd.Image, ioctx, request["name"], request["snapshot"], read_only=True)
    parts = ImageParts(cluster, opened(), request)
    is_whole = save_parts(request, parts.directories(), parts.parts_in)
    if is_whole and parts.count > 0:
        # This sample also lets a check see whether restic was right to skip a part.
        number = random.randrange(parts.count)
        part = parts.part(number)
        report("sample", **sample_of(b"".join(part.read()), f"{request['root']}/{directory_of(number)}/{part.name}"))
    # A removed snapshot and the deleted parent of a flattened clone can both read as zeros, without any error.
    try:
        image = opened()
    except rbd.ImageNotFound:
        raise OSError("the image or its snapshot was removed while it was being read") from None
    if image.overlap() != parts.overlap:
        raise OSError("the image was flattened while it was being read")
    facts = dict(id=image.block_name_prefix().rpartition(".")[2], metadata=metadata_of(image))
    report("image", **facts, is_snapshot_removed=request["snapshot"] is not None and remove_snapshot(request))


def remove_snapshot(request: Request) -> bool:
    """Returns False if the removal fails or hangs. The caller then tries again."""
    import rados
    import rbd

    def remove() -> None:
        # The settings for reading do not suit a write.
        with rados.Rados(conffile=request["conf"], conf={"keyring": request["settings"]["keyring"]}) as cluster:
            ioctx = cluster.open_ioctx(request["pool"])
            ioctx.set_namespace(request["namespace"])
            with ioctx, rbd.Image(ioctx, request["name"]) as image:
                image.remove_snap(request["snapshot"])

    try:
        ThreadPoolExecutor(1).submit(remove).result(REMOVAL_SECONDS)
    except (rados.Error, rbd.Error, futures.TimeoutError):
        return False
    return True


def pieces_of_parts(request: Request, offset: int) -> Iterator[tuple[int, bytes]]:
    """The offsets and the data of the parts that have their full size."""
    for name, size, stream in stored_parts(request, -(-offset // PART_BYTES)):
        begin = int(name) * PART_BYTES
        if size == min(PART_BYTES, request["bytes"] - begin):
            yield begin, stream.read(size)
