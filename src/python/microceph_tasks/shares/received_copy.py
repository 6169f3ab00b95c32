"""Finds out whether a share's subvolume is received from another site, and pauses that (see received-copy.ts)."""

import json
import os
import re
import time
from typing import Any

import cephfs

from ..ceph import admin
from .previous_versions import names_in

# The feature `replication` explains both names, in mirrors/copies.py and mirrors/destination.py.
RECEIVED = "user.microceph.mirror.received"
HOLD_PREFIX = b"microceph-local-changes-"
LONGEST_ATTRIBUTE = 65536
POOL = "ceph.dir.layout.pool"
UUID = re.compile(rb"[0-9a-f-]{36}")


def sending_site(client: Any, path: str) -> str | None:
    try:
        received = json.loads(client.getxattr(b"/", RECEIVED, LONGEST_ATTRIBUTE))
        # Ceph removes its own attribute when the source stops mirroring the file system.
        has_peer = client.getxattr(b"/", "ceph.mirror.info", LONGEST_ATTRIBUTE)
    except cephfs.NoData:
        return None
    return received["site"] if has_peer and path in received["paths"] else None


def inherited_pool(client: Any, path: bytes) -> bytes:
    try:
        return bytes(client.getxattr(path, POOL))
    except cephfs.NoData:
        return inherited_pool(client, os.path.dirname(path))


def pause(client: Any, path: str) -> None:
    if not any(name.startswith(HOLD_PREFIX) for name in names_in(client, f"{path}/.snap".encode())):
        name = HOLD_PREFIX + time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()).encode()
        client.mksnap(path.encode(), name, 0o755, metadata={"file": f"{path}/.meta"})
    # Mirroring does not copy the layout. Ceph's manager would add it only together with a new owner and mode.
    for name in filter(UUID.fullmatch, names_in(client, path.encode())):
        top = path.encode() + b"/" + name
        client.lsetxattr(top, POOL, inherited_pool(client, top), 0)


@admin.with_mount(writes=True)
def work(client: Any, request: dict[str, Any]) -> object:
    actions: dict[str, Any] = {"site": sending_site, "pause": pause}
    return actions[request["action"]](client, request["path"])
