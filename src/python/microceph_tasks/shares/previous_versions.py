"""Maintains the directory of links through which Samba finds the snapshots of a share (see previous-versions.ts)."""

import os
import re
import time
from contextlib import suppress
from typing import Any

import cephfs

from ..ceph import admin
from .files import names_in

LABEL_FORMAT = "@GMT-%Y.%m.%d-%H.%M.%S"


def snapshot_times(client: Any, subvolume: bytes, hidden: str | None = None) -> list[tuple[int, int, bytes]]:
    """The seconds and nanoseconds at which each snapshot was taken, with its name, oldest first.

    Snapshots whose names match the regular expression `hidden` are left out.
    """
    times = []
    for name in names_in(client, subvolume + b"/.snap"):
        if hidden is not None and re.match(hidden.encode(), name):
            continue
        with suppress(cephfs.ObjectNotFound):
            seconds, nanoseconds = client.getxattr(subvolume + b"/.snap/" + name, "ceph.snap.btime").split(b".")
            times.append((int(seconds), int(nanoseconds), name))
    return sorted(times)


def desired_links(times: list[tuple[int, int, bytes]]) -> dict[bytes, bytes]:
    """A label has a resolution of one second, so the second snapshot of a second gets the next free label."""
    links = {}
    labelled = -1
    for seconds, _, name in times:
        labelled = max(seconds, labelled + 1)
        links[time.strftime(LABEL_FORMAT, time.gmtime(labelled)).encode()] = b"../.snap/" + name
    return links


def update_links(client: Any, directory: bytes, hidden: str) -> None:
    """Another member may do the same at the same time, and the share may be deleted meanwhile."""
    with suppress(cephfs.ObjectNotFound):
        missing = desired_links(snapshot_times(client, os.path.dirname(directory), hidden))
        try:
            labels = names_in(client, directory)
        except cephfs.ObjectNotFound:
            labels = []
            with suppress(cephfs.ObjectExists):
                client.mkdir(directory, 0o755)
        for label in labels:
            with suppress(cephfs.ObjectNotFound):
                if client.readlink(directory + b"/" + label, 4096) == missing.get(label):
                    del missing[label]
                else:
                    client.unlink(directory + b"/" + label)
        for label, target in missing.items():
            with suppress(cephfs.ObjectExists):
                client.symlink(target, directory + b"/" + label)


@admin.with_mount(writes=True, client_mount_timeout="10")
def update_directories(client: Any, request: dict[str, Any]) -> None:
    for directory in request["directories"]:
        update_links(client, directory.encode(), request["hidden"])
