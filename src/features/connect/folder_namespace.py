"""Gives a CephFS directory a RADOS namespace of its own. Ceph has no command for that, only its library."""

import json
import os
import sys
from typing import NoReturn

import cephfs

ATTRIBUTE = "ceph.dir.layout.pool_namespace"


def has_namespace(client: cephfs.LibCephFS, path: str, namespace: bytes) -> bool:
    try:
        return bool(client.getxattr(path, ATTRIBUTE) == namespace)
    except cephfs.NoData:
        return False


def is_empty(client: cephfs.LibCephFS, path: str) -> bool:
    with client.opendir(path) as directory:
        while (entry := client.readdir(directory)) is not None:
            if entry.d_name not in (b".", b".."):
                return False
    return True


def set_namespace(request: dict[str, str]) -> str:
    """A layout applies only to new files, so a directory that has entries is left unchanged."""
    path, namespace = request["path"], request["namespace"].encode()
    client = cephfs.LibCephFS(conffile=request["conf"], auth_id="admin")
    client.conf_set("keyring", request["keyring"])
    client.conf_set("admin_socket", "")
    client.mount(filesystem_name=request["fs"])
    try:
        if not has_namespace(client, path, namespace):
            if not is_empty(client, path):
                return "not empty"
            client.setxattr(path, ATTRIBUTE, namespace, 0)
        return "namespace set"
    finally:
        # Unmounting waits until the metadata server has written the change to its journal.
        client.shutdown()


def main() -> NoReturn:
    try:
        print(set_namespace(json.loads(os.environ["MICROCEPH_FOLDER"])), flush=True)
    except cephfs.Error as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)
    os._exit(0)
