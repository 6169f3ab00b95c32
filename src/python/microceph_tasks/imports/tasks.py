"""The two tasks of import-task.ts: `plan` reads only directories, and `copy` imports the files."""

from __future__ import annotations

import os
import signal
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

import cephfs

from ..ceph import admin
from ..runner import Refusal, send
from .companions import FORK
from .copy import Copy
from .items import Gone, GoneDirectory, Group, Omission, Respelling, Visit
from .listing import Lister
from .questions import Questions
from .rclone import RcloneSource
from .receipts import Records
from .report import Report, conflict_reason
from .sources import LocalSource, Source, mount_disk
from .store import Store
from .walk import walk

# The OSDs allocate space in units of this size.
ALLOCATION_BYTES = 4096
PLAN_STATES = {"copy": "new", "keep both": "new", "replace": "changed", "keep": "unchanged", "compare": "unknown"}

stopped = threading.Event()


def open_source(source: dict[str, Any]) -> Source:
    try:
        if source["kind"] == "directory":
            return LocalSource(source["path"])
        return mount_disk(source) if source["kind"] == "disk" else RcloneSource(source)
    except OSError as error:
        raise Refusal("IMPORT_SOURCE_FAILED", error.strerror or str(error)) from error


def plan_group(group: Group, report: Report) -> Iterator[tuple[str, int]]:
    """Yields the state in the plan and the size of each file that the report does not list instead."""
    action = group.file.action
    report.check_group(group)
    for gone in group.gone:
        report.gone(gone._replace(obstacle=None) if action in ("copy", "replace") else gone)
    if action == "keep both":
        report.kept_both(group.file.path, group.spare)
    for form, file in {"": group.file, **group.companions}.items():
        if form and (action == "keep both" or (form != FORK and action in ("copy", "replace"))):
            yield "new", file.entry.size
        elif file.action == "edited":
            report.edited(file)
        elif file.action == "conflict":
            report.omitted(Omission(file.path, conflict_reason(file), True))
        else:
            if file.action == "copy" and file.receipt.name != file.entry.name:
                report.renamed(file.path, file.past.target)
            yield PLAN_STATES[file.action], file.entry.size


def plan(client: Any, records: Records, lister: Lister, request: dict[str, Any]) -> dict[str, object]:
    states = {state: {"files": 0, "bytes": 0} for state in PLAN_STATES.values()}
    report, folders, needed, reported_at = Report(lister.start), 0, 0, 0.0
    questions = Questions(lister, records)
    for item in walk(lister, request):
        if isinstance(item, Omission):
            report.omitted(item)
        elif isinstance(item, Respelling):
            report.renamed(item.path, item.target)
        elif isinstance(item, Gone):
            report.gone(item)
            questions.note_gone(item)
        elif isinstance(item, GoneDirectory):
            report.gone_directory(item)
        elif isinstance(item, Visit):
            report.visited(item.directory)
            folders += item.directory.is_new
        else:
            questions.note_file(item.file)
            # Raw pictures of two cards have the same size, and only their times suggest that both will be kept.
            stored, entry = item.file.past.stored, item.file.entry
            may_differ = item.file.past.is_protected and stored is not None and stored.mtime != int(entry.mtime)
            for state, size in plan_group(item, report):
                states[state]["files"] += 1
                states[state]["bytes"] += size
                if state in ("new", "changed") or (state == "unknown" and may_differ):
                    needed += size + -size % ALLOCATION_BYTES
        if time.monotonic() - reported_at >= 1:
            reported_at = time.monotonic()
            send(progress={"listed": sum(one["files"] for one in states.values())})
    pool = client.getxattr(b"/", "ceph.dir.layout.pool").decode()
    used = int(client.getxattr(b"/", "ceph.dir.rbytes"))
    summary = {**states, "folders": folders, **report.summary(), **questions.summary()}
    return {"plan": summary, "needed": needed, "used": used, "pool": pool}


def copy(client: Any, records: Records, lister: Lister, request: dict[str, Any]) -> dict[str, object]:
    with Store(client, request, stopped) as store, tempfile.TemporaryFile(dir=request["spool"]) as lines:
        report = Report(lister.start, lines)
        work = Copy(lister, records, store, report, stopped)
        work.run(walk(lister, request))
        name = report.store(store, lister.destination)
    return {**work.counts, **report.summary(), "report": name, "replaced": store.replaced}


@admin.with_mount(writes=True)
def run_task(client: Any, request: dict[str, Any]) -> object:
    # Closing the sessions lets other clients continue at once.
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    # The records need a mount of their own, because no symbolic link may lead out of the share's directory.
    mount = admin.with_mount(writes=True)
    with_parent = mount(lambda parent, _: run_mounted(client, Records(parent, request["id"]), request))
    return with_parent({**request, "root": os.path.dirname(request["root"])})


def run_mounted(client: Any, records: Records, request: dict[str, Any]) -> dict[str, object]:
    try:
        lister = Lister(client, records, open_source(request["source"]), request, stopped)
        lister.require_source(0)
        return (plan if request["task"] == "plan" else copy)(client, records, lister, request)
    except cephfs.OSError as error:
        # The error's own text names a user's file.
        raise Refusal("IMPORT_INCOMPLETE", os.strerror(error.errno)) from error
