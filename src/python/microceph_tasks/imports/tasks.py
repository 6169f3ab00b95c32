"""The two tasks of import-task.ts: `plan` reads only directories, and `copy` imports the files."""

from __future__ import annotations

import os
import signal
import tempfile
import threading
import time
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import Refusal, send
from .copy import Copy
from .rclone import RcloneSource
from .report import Report
from .sources import LocalSource, Source, mount_disk
from .store import Store
from .walk import Directory, Omission, Walk

# The OSDs allocate space in units of this size.
ALLOCATION_BYTES = 4096

stopped = threading.Event()


def open_source(source: dict[str, Any]) -> Source:
    try:
        if source["kind"] == "directory":
            return LocalSource(source["path"])
        return mount_disk(source) if source["kind"] == "disk" else RcloneSource(source)
    except OSError as error:
        raise Refusal("IMPORT_SOURCE_FAILED", error.strerror or str(error)) from error


def plan(client: Any, walk: Walk) -> dict[str, object]:
    states = {state: {"files": 0, "bytes": 0} for state in ("new", "changed", "unchanged", "unknown")}
    report, folders, needed, reported_at = Report(walk.start), 0, 0, 0.0
    for item in walk.items():
        if stopped.is_set():
            raise Refusal("CANCELLED", "the import was stopped")
        if isinstance(item, Omission):
            report.omitted(item)
            continue
        if item.is_renamed:
            report.renamed(item.path, item.target)
        if isinstance(item, Directory):
            folders += item.is_new
            continue
        states[item.state]["files"] += 1
        states[item.state]["bytes"] += item.entry.size
        if item.state in ("new", "changed"):
            needed += item.entry.size + -item.entry.size % ALLOCATION_BYTES
        if time.monotonic() - reported_at >= 1:
            reported_at = time.monotonic()
            send(progress={"listed": sum(one["files"] for one in states.values())})
    pool = client.getxattr(b"/", "ceph.dir.layout.pool").decode()
    used = int(client.getxattr(b"/", "ceph.dir.rbytes"))
    return {"plan": {**states, "folders": folders, **report.summary()}, "needed": needed, "used": used, "pool": pool}


def copy(client: Any, source: Source, walk: Walk, request: dict[str, Any]) -> dict[str, object]:
    with Store(client, request, stopped) as store, tempfile.TemporaryFile(dir=request["spool"]) as lines:
        report = Report(walk.start, lines)
        work = Copy(source, walk, store, report, stopped)
        work.run()
        name = report.store(store, walk.destination)
    client.sync_fs()
    return {**work.counts, **report.summary(), "report": name, "replaced": store.replaced}


@admin.with_mount()
def run_task(client: Any, request: dict[str, Any]) -> dict[str, object]:
    # Closing the session lets other clients continue at once.
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    try:
        source = open_source(request["source"])
        walk = Walk(client, source, request, stopped)
        walk.require_source(0)
        return plan(client, walk) if request["task"] == "plan" else copy(client, source, walk, request)
    except cephfs.OSError as error:
        # The error's own text names a user's file.
        raise Refusal("IMPORT_INCOMPLETE", os.strerror(error.errno)) from error
