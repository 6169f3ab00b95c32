"""Gives a CephFS directory a RADOS namespace of its own. Ceph has no command for that, only its library."""

from typing import Any

import cephfs

from ..shares.files import entries_in
from . import admin

ATTRIBUTE = "ceph.dir.layout.pool_namespace"


def has_namespace(client: cephfs.LibCephFS, path: str, namespace: bytes) -> bool:
    try:
        return bool(client.getxattr(path, ATTRIBUTE) == namespace)
    except cephfs.NoData:
        return False


@admin.with_mount(writes=True)
def set_namespace(client: cephfs.LibCephFS, request: dict[str, Any]) -> bool:
    """A layout applies only to new files, so a directory that has entries is left unchanged."""
    path, namespace = request["path"], request["namespace"].encode()
    if not has_namespace(client, path, namespace):
        if any(entries_in(client, path.encode())):
            return False
        client.setxattr(path, ATTRIBUTE, namespace, 0)
    return True
