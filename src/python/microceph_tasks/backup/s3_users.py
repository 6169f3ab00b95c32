"""Tells which S3 users have changed. `radosgw-admin` prints only one user in each run."""

import hashlib
from contextlib import suppress
from typing import Any

import rados

from ..ceph import admin
from ..runner import Request


@admin.with_cluster()
def digests(cluster: Any, request: Request) -> object:
    """A digest of the RADOS object that holds each user's record. Its attributes include the record's version."""
    found = {}
    with cluster.open_ioctx(request["pool"]) as ioctx:
        ioctx.set_namespace(request["namespace"])
        for name in request["names"]:
            with suppress(rados.ObjectNotFound):
                size, _ = ioctx.stat(name)
                stored = ioctx.read(name, size + 1), sorted(ioctx.get_xattrs(name))
                found[name] = hashlib.sha256(repr(stored).encode()).hexdigest()[:32]
    return found
