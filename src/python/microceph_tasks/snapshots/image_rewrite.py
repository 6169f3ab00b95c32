"""Sets an image that is mirrored by snapshots back to a snapshot, with ordinary writes (see restore-image.ts)."""

from typing import Any

import rbd

from ..ceph import admin
from ..runner import send

CHUNK_BYTES = 4 * 1024 * 1024


def used_chunks(image: Any) -> set[int]:
    """The chunks in which the image, or one of its parents, may have data."""
    chunks: set[int] = set()

    def add(offset: int, length: int, _exists: bool) -> None:
        chunks.update(range(offset // CHUNK_BYTES, (offset + length - 1) // CHUNK_BYTES + 1))

    image.diff_iterate(0, image.size(), None, add)
    return chunks


def is_clone(image: Any) -> bool:
    try:
        image.parent_id()
    except rbd.ImageNotFound:
        return False
    return True


def has_receiving_peer(cluster: Any, pool: str) -> bool:
    """Whether another site receives the pool's images. Otherwise Ceph refuses to create a mirror snapshot."""
    with cluster.open_ioctx(pool) as ioctx:
        return any(peer["direction"] != rbd.RBD_MIRROR_PEER_DIRECTION_RX for peer in rbd.RBD().mirror_peer_list(ioctx))


@admin.with_cluster()
def rewrite(cluster: Any, request: dict[str, Any]) -> None:
    pool, _, namespace = request["pool"].partition("/")
    with cluster.open_ioctx(pool) as ioctx:
        ioctx.set_namespace(namespace)
        with (
            rbd.Image(ioctx, request["name"]) as image,
            rbd.Image(ioctx, request["name"], request["snapshot"], read_only=True) as snapshot,
        ):
            size = snapshot.size()
            if image.size() != size:
                image.resize(size)
            # In a clone, zeros are written like any data, because a hole could be taken for the parent's data.
            keeps_holes = not is_clone(image)
            chunks = sorted(used_chunks(image) | used_chunks(snapshot))
            percent = 0
            for done, chunk in enumerate(chunks):
                offset = chunk * CHUNK_BYTES
                length = min(CHUNK_BYTES, size - offset)
                data = snapshot.read(offset, length)
                if data != image.read(offset, length):
                    if keeps_holes and data == bytes(length):
                        image.write_zeroes(offset, length)
                    else:
                        image.write(data, offset)
                if 100 * done // len(chunks) > percent:
                    percent = 100 * done // len(chunks)
                    send(progress=percent)
            image.flush()
            if has_receiving_peer(cluster, pool):
                image.mirror_image_create_snapshot()
