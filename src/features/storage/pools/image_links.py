"""Lists the pools that RBD images read from (see image-links.ts). `rbd` would need one process for each image."""

import json
import os
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any, NoReturn

import rados
import rbd

PARALLEL_IMAGES = 16
OPTIONS = {"admin_socket": "", "log_file": "", "rados_osd_op_timeout": "10", "rbd_cache": "false"}

Row = dict[str, Any]


def containers(cluster: rados.Rados, pool: str) -> Iterator[tuple[str, rados.Ioctx]]:
    """The pool and each of its namespaces, with the prefix of their images' names."""
    root = cluster.open_ioctx(pool)
    yield f"{pool}/", root
    for namespace in rbd.RBD().namespace_list(root):
        context = cluster.open_ioctx(pool)
        context.set_namespace(namespace)
        yield f"{pool}/{namespace}/", context


def parent_pool(image: rbd.Image) -> list[str]:
    with suppress(rbd.ImageNotFound):
        return [image.get_parent_image_spec()["pool_name"]]
    return []


def describe(cluster: rados.Rados, context: rados.Ioctx, prefix: str, entry: Row) -> list[Row]:
    """Returns nothing for an image that was removed meanwhile, or that has already lost its parent."""
    # Only the entries of the trash have a source.
    name, in_trash = entry["name"], "source" in entry
    which = {"image_id": entry["id"]} if in_trash else {"name": name}
    with suppress(rbd.ImageNotFound), rbd.Image(context, read_only=True, **which) as image:
        features = image.features()
        parents = []
        if features & rbd.RBD_FEATURE_MIGRATING and not in_trash:
            source = rbd.RBD().migration_status(context, name)["source_pool_id"]
            parents += [cluster.pool_reverse_lookup(source)] if source >= 0 else []
        else:
            parents += parent_pool(image)
        # Without this feature, the snapshots of a flattened clone still read from the parent.
        if not features & rbd.RBD_FEATURE_DEEP_FLATTEN:
            for snapshot in list(image.list_snaps()):
                with suppress(rbd.ImageNotFound):
                    image.set_snap_by_id(snapshot["id"])
                    parents += parent_pool(image)
        row = {"name": prefix + name, "inTrash": in_trash, "dataPoolId": image.data_pool_id()}
        return [{**row, "parentPools": [pool for pool in parents if pool]}]
    return []


def images_of(cluster: rados.Rados, pool: str) -> Iterator[Row]:
    workers = ThreadPoolExecutor(PARALLEL_IMAGES)
    for prefix, context in containers(cluster, pool):
        entries = [*rbd.RBD().list2(context), *rbd.RBD().trash_list(context)]
        for rows in workers.map(partial(describe, cluster, context, prefix), entries):
            yield from rows
    workers.shutdown()


def mirrored_images(cluster: rados.Rados, pool: str) -> list[str]:
    """A pool that cannot be read is not mirrored any more, and its owner must be able to remove it."""
    with suppress(rbd.Error):
        if list(rbd.RBD().mirror_peer_list(cluster.open_ioctx(pool))):
            return [
                prefix + status["name"]
                for prefix, context in containers(cluster, pool)
                for status in rbd.RBD().mirror_image_status_list(context)
            ]
    return []


def read_links(request: Row) -> Row:
    cluster = rados.Rados(conffile=request["conf"], rados_id="admin", conf={**OPTIONS, "keyring": request["keyring"]})
    cluster.connect()
    images: list[Row] = []
    for pool in request["linksIn"]:
        try:
            images += images_of(cluster, pool)
        except (rbd.Error, rados.Error) as error:
            return {"images": images, "mirrored": [], "unreadable": {"pool": pool, "reason": str(error)}}
    mirrored = [name for pool in request["mirroredIn"] for name in mirrored_images(cluster, pool)]
    return {"images": images, "mirrored": mirrored, "unreadable": None}


def main() -> NoReturn:
    try:
        result = read_links(json.loads(os.environ["MICROCEPH_IMAGE_LINKS"]))
    except Exception as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)
    print(f"result: {json.dumps(result)}", flush=True)
    os._exit(0)
