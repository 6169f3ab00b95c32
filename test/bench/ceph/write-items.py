"""write-items.py KIND PLACE FIRST END STEP BYTES: writes random bytes to the numbered items of a source.

An item is a file of a share, an extent of 4 MiB of the image vms/disk, or an object of a bucket. PLACE is the share's
path in the file system `shares`, or the bucket's name, gateways and keys as JSON.
"""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import cephfs
import rados
import rbd

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "..", "..", "src", "python"))
from microceph_tasks.backup.s3 import Bucket

THREADS = 8
EXTENT_BYTES = 4 * 2**20
kind, place = sys.argv[1:3]
first, end, step, size = map(int, sys.argv[3:])
numbers = range(first, end, step)


def for_each(write):
    with ThreadPoolExecutor(THREADS) as threads:
        list(threads.map(write, numbers))


def directory_of(number):
    """The files are three directories deep, and each directory has 100 files."""
    return f"{place}/{number // 10_000}/{number // 1000 % 10}/{number // 100 % 10}"


def write_share(cluster):
    def write(number):
        path = f"{directory_of(number)}/file-{number}"
        if size == 0:
            # This is one request to the metadata server, and leaves no open file to close.
            files.mknod(path, 0o100644)
            return
        descriptor = files.open(path, "w", 0o644)
        files.write(descriptor, os.urandom(size), 0)
        files.close(descriptor)

    files = cephfs.LibCephFS(rados_inst=cluster)
    files.mount(filesystem_name="shares")
    for directory in sorted({directory_of(number) for number in numbers}):
        try:
            files.stat(directory)
        except cephfs.ObjectNotFound:
            files.mkdirs(directory, 0o755)
    for_each(write)
    files.sync_fs()
    files.shutdown()


def write_image(cluster):
    with cluster.open_ioctx("vms") as pool, rbd.Image(pool, "disk") as image:
        image.resize(max(image.size(), (numbers[-1] + 1) * EXTENT_BYTES))
        for_each(lambda number: image.write(os.urandom(size), number * EXTENT_BYTES))


if kind == "bucket":
    bucket = Bucket(json.loads(place))
    for_each(lambda number: bucket.send("PUT", f"object-{number}", body=os.urandom(size)))
else:
    with rados.Rados(conffile=os.environ["CEPH_CONF"]) as connected:
        {"share": write_share, "image": write_image}[kind](connected)
