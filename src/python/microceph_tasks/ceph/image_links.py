"""Lists what RBD images read from (see image-links.ts). `rbd` would need one process for each image."""

import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Thread
from typing import Any

import rados
import rbd

from . import admin

PARALLEL_IMAGES = 16
# A command such as `rbd snap create` has an image open for less than this time.
BRIEF_USE_SECONDS = 3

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


def list_images(cluster: rados.Rados, pool: str) -> Iterator[tuple[rados.Ioctx, str, Row]]:
    for prefix, context in containers(cluster, pool):
        for listing in (rbd.RBD().list2, rbd.RBD().trash_list):
            for entry in listing(context):
                yield context, prefix, entry


def list_mirrored(cluster: rados.Rados, pool: str) -> Iterator[tuple[rados.Ioctx, str, Row]]:
    if list(rbd.RBD().mirror_peer_list(cluster.open_ioctx(pool))):
        for prefix, context in containers(cluster, pool):
            for status in rbd.RBD().mirror_image_status_list(context):
                yield context, prefix, status


def describe_mirrored(_cluster: rados.Rados, context: rados.Ioctx, prefix: str, entry: Row) -> list[Row]:
    with rbd.Image(context, name=entry["name"], read_only=True) as image:
        return [{"name": prefix + entry["name"], "isPrimary": bool(image.mirror_image_get_info()["primary"])}]


def list_named(cluster: rados.Rados, pool: str) -> Iterator[tuple[rados.Ioctx, str, Row]]:
    """Ceph refuses to move an open image to the trash."""
    return (image for image in list_images(cluster, pool) if "source" not in image[2])


def hosts_using(image: rbd.Image) -> list[str]:
    """An image that is opened read-only gets no watcher, so such a caller does not find itself."""
    addresses = {watcher["addr"] for watcher in image.watchers_list()}
    if addresses:
        time.sleep(BRIEF_USE_SECONDS)
        addresses &= {watcher["addr"] for watcher in image.watchers_list()}
    return sorted({re.sub(r"^v\d:|:\d+/\d+$", "", address) for address in addresses})


def describe_open(_cluster: rados.Rados, context: rados.Ioctx, prefix: str, entry: Row) -> list[Row]:
    with rbd.Image(context, name=entry["name"], read_only=True) as image:
        hosts = hosts_using(image)
    return [{"name": prefix + entry["name"], "hosts": hosts}] if hosts else []


@admin.with_cluster()
def find_readers(cluster: rados.Rados, request: Row) -> dict[str, list[Row]]:
    """For each ID, the image and all its clones (see lost-data/owners.ts). A removed image is left out."""
    readers = {}
    for context, prefix, entry in list_images(cluster, request["place"].split("/")[0]):
        if entry["id"] in request["ids"]:
            readers[entry["id"]] = [{"name": prefix + entry["name"], "id": entry["id"], "inTrash": "source" in entry}]
            with rbd.Image(context, image_id=entry["id"], read_only=True) as image:
                for clone in image.list_descendants():
                    name = "/".join(filter(None, (clone["pool"], clone["pool_namespace"], clone["image"])))
                    readers[entry["id"]].append({"name": name, "id": clone["id"], "inTrash": bool(clone["trash"])})
    return readers


class Scan(Thread):
    """Reads the images of one pool. An image that fails or hangs does not hide the others."""

    def __init__(self, cluster: rados.Rados, pool: str, listing: Callable, reader: Callable) -> None:
        super().__init__(daemon=True)
        self.cluster, self.pool, self.listing, self.reader = cluster, pool, listing, reader
        self.rows: list[Row] = []
        self.failures: list[str] = []

    def run(self) -> None:
        with ThreadPoolExecutor(PARALLEL_IMAGES) as workers:
            try:
                for image in self.listing(self.cluster, self.pool):
                    workers.submit(self.read, *image)
            except Exception as error:
                self.failures.append(str(error))

    def read(self, context: rados.Ioctx, prefix: str, entry: Row) -> None:
        try:
            self.rows.extend(self.reader(self.cluster, context, prefix, entry))
        except Exception as error:
            self.failures.append(f"{prefix}{entry['name']}: {error}")


@admin.with_cluster(rados_osd_op_timeout="10", rbd_cache="false")
def read_links(cluster: rados.Rados, request: Row) -> Row:
    deadline = time.monotonic() + request["seconds"]
    links = [Scan(cluster, pool, list_images, describe) for pool in request["linksIn"]]
    mirrors = [Scan(cluster, pool, list_mirrored, describe_mirrored) for pool in request["doomed"]]
    users = [Scan(cluster, pool, list_named, describe_open) for pool in request["doomed"]]
    for scan in links + mirrors + users:
        scan.start()
    for scan in links + mirrors + users:
        scan.join(max(0, deadline - time.monotonic()))
        if scan.is_alive():
            scan.failures.append(f"not finished after {request['seconds']} seconds")
    # An image that cannot be read is neither mirrored nor used any more, so only a failure in `links` is reported.
    return {
        "images": [row for scan in links for row in sorted(scan.rows, key=lambda row: row["name"])],
        "mirrored": [row for scan in mirrors for row in sorted(scan.rows, key=lambda row: row["name"])],
        "open": [row for scan in users for row in sorted(scan.rows, key=lambda row: row["name"])],
        "unreadable": [{"pool": scan.pool, "reason": scan.failures[0]} for scan in links if scan.failures],
    }
