"""Reads an image's metadata. `rbd image-meta list` opens the image for writing, which waits in a full pool."""

from typing import Any

import rbd

from ..ceph import admin
from ..runner import Request


def metadata_of(image: Any) -> dict[str, str]:
    """The keys of librbd and of our own jobs describe a passing state of the original, so they are left out."""
    return {key: value for key, value in image.metadata_list() if not key.startswith((".", "microceph"))}


@admin.with_cluster()
def read(cluster: Any, request: Request) -> object:
    with cluster.open_ioctx(request["pool"]) as ioctx:
        ioctx.set_namespace(request["namespace"])
        with rbd.Image(ioctx, request["name"], read_only=True) as image:
            return metadata_of(image)
