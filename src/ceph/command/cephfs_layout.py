"""Makes new files of a CephFS file system go to another data pool. Ceph has no command for that, only its library."""

from typing import Any, NoReturn

import admin_mount


def set_root_pool(client: Any, request: dict[str, Any]) -> str:
    """Sets the layout of the root directory, which all other directories inherit."""
    client.setxattr("/", "ceph.dir.layout.pool", request["pool"].encode(), 0)
    return "done"


def main() -> NoReturn:
    admin_mount.run(set_root_pool)
