"""Makes new files of a CephFS file system go to another data pool. Ceph has no command for that, only its library."""

from typing import Any

from . import admin


@admin.with_mount(writes=True)
def set_root_pool(client: Any, request: dict[str, Any]) -> None:
    """Sets the layout of the mounted directory, which the directories below it inherit."""
    client.setxattr("/", "ceph.dir.layout.pool", request["pool"].encode(), 0)
