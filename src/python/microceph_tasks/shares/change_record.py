"""Stores and searches the record of deletions and renames by SMB (see change-record.ts).

Each share has one object, which is named after the share's directory and has one line of JSON for each change:
[seconds, user, computer, address, path], with the new path as a sixth item for a rename. A line [seconds] says that
the changes until that time were dropped. The keys of the object `coverage` say when nothing could be recorded.
"""

import json
from collections.abc import Iterable, Iterator
from typing import Any

import rados

from ..ceph import admin
from ..runner import Request
from ..snapshots.names import FORK_PREFIX
from ..snapshots.search import Search

POOL, NAMESPACE, COVERAGE = ".mgr", "microceph-smb-changes", "coverage"
MOST_BYTES = 16 << 20
# A record is cut to this size, so that it is not rewritten after each change.
TRIMMED_BYTES = 12 << 20

Line = list[Any]


def open_record(cluster: Any) -> Any:
    pool = cluster.open_ioctx(POOL)
    pool.set_namespace(NAMESPACE)
    return pool


def encoded(line: Line) -> bytes:
    return json.dumps(line, separators=(",", ":"), ensure_ascii=False).encode() + b"\n"


def read_lines(pool: Any, share: str) -> list[Line]:
    """Oldest first. A delivery is repeated if its outcome is unknown, so equal lines count once."""
    try:
        # One request reads the whole object, which exceeds its limit by at most one delivery.
        text = pool.read(share, 4 * MOST_BYTES)
    except rados.ObjectNotFound:
        return []
    return sorted(map(json.loads, dict.fromkeys(text.splitlines())), key=lambda line: line[0])


def newest_that_fit(lines: list[Line]) -> list[Line]:
    size = 0
    for index in reversed(range(len(lines))):
        size += len(encoded(lines[index]))
        if size > TRIMMED_BYTES:
            return [lines[index][:1], *lines[index + 1 :]]
    return lines


def replace(pool: Any, share: str, lines: list[Line]) -> None:
    """Call this directly after `read_lines`. It fails if another member has changed the object since then."""
    with rados.WriteOpCtx() as operation:
        operation.assert_version(pool.get_last_version())
        if lines:
            operation.write_full(b"".join(map(encoded, lines)))
        else:
            operation.remove()
        pool.operate_write_op(operation, share)


def read_coverage(pool: Any) -> dict[str, Any]:
    found: dict[str, Any] = {}
    while True:
        with rados.ReadOpCtx() as operation:
            values, _ = pool.get_omap_vals(operation, max(found, default=""), "", 1000)
            try:
                pool.operate_read_op(operation, COVERAGE)
            except rados.ObjectNotFound:
                return found
            page = {key: json.loads(value) for key, value in values}
        if not page:
            return found
        found |= page


def change_coverage(pool: Any, values: dict[str, Any]) -> None:
    """None removes a key."""
    stored = {key: json.dumps(value).encode() for key, value in values.items() if value is not None}
    with rados.WriteOpCtx() as operation:
        pool.set_omap(operation, tuple(stored), tuple(stored.values()))
        pool.remove_omap_keys(operation, tuple(values.keys() - stored.keys()))
        pool.operate_write_op(operation, COVERAGE)


def gap_key(gap: dict[str, Any]) -> str:
    return f"gap/{gap['host']}/{gap['cause']}/{gap['since']}"


@admin.with_cluster()
def deliver(cluster: Any, request: Request) -> bool:
    pool = open_record(cluster)
    for share, lines in request["changes"].items():
        pool.append(share, b"".join(map(encoded, lines)))
        if pool.stat(share)[0] > MOST_BYTES:
            replace(pool, share, newest_that_fit(read_lines(pool, share)))
    # This comes last, because it may say that the host has delivered everything.
    known = read_coverage(pool)
    values = {f"host/{request['host']}": request["period"], **{gap_key(gap): gap for gap in request["gaps"]}}
    values["begin"] = known.get("begin", request["now"])
    if changed := {key: value for key, value in values.items() if known.get(key) != value}:
        change_coverage(pool, changed)
    return True


@admin.with_cluster()
def expire(cluster: Any, request: Request) -> bool:
    """Writes only if something has expired."""
    try:
        pool = open_record(cluster)
    except rados.ObjectNotFound:
        return True
    now, before = request["now"], request["before"]
    for share in {one.key for one in pool.list_objects()} - {COVERAGE}:
        lines = read_lines(pool, share)
        if share not in request["shares"] and any(len(line) > 1 for line in lines):
            # A share that is created again with the same files then reports the gap.
            replace(pool, share, [[now]])
        elif lines and lines[0][0] < before - request["slack"]:
            replace(pool, share, [line for line in lines if line[0] >= before])
    changed: dict[str, Any] = {}
    for key, value in read_coverage(pool).items():
        if key.startswith("gap/") and value["until"] < before:
            changed[key] = None
        elif key.startswith("host/") and value["host"] not in request["hosts"]:
            gap = {**value, "cause": value["cause"] or "undelivered", "until": now}
            changed |= {key: None, gap_key(gap): gap}
    if changed:
        change_coverage(pool, changed)
    return True


def is_below(path: str, folder: str) -> bool:
    return folder == "" or f"{path}/".startswith(f"{folder}/")


def is_fork(line: Line) -> bool:
    return str(line[4]).rpartition("/")[2].startswith(FORK_PREFIX)


def names_in(line: Line) -> list[str]:
    """If the two paths of a rename could not be told apart, the first item has both."""
    return list(line[4].split("|") if line[5:] == [None] else line[4:])


def matching(changes: Iterable[Line], search: Search, folders: dict[str, float]) -> Iterator[Line]:
    for line in changes:
        if line[0] >= folders.get(line[4], float("inf")) or any(map(search.matches, names_in(line))):
            yield line


def actors(changes: Iterable[Line], folders: list[str], recycle_bin: str) -> list[dict[str, Any]]:
    """Who changed something in these folders, or one of the folders above them. The busiest come first."""
    found: dict[tuple[str, ...], dict[str, Any]] = {}
    for line in changes:
        seconds, user, computer, address, path = line[:5]
        is_concerned = any(is_below(path, one) or is_below(one, path) for one in folders)
        if is_concerned and not is_below(path, recycle_bin) and not is_fork(line):
            new = {"user": user, "computer": computer, "address": address, "first": seconds, "count": 0}
            actor = found.setdefault((user, computer, address), new)
            actor.update(last=seconds, count=actor["count"] + 1)
    return sorted(found.values(), key=lambda actor: -actor["count"])


def read_changes(pool: Any, share: str, since: float, dropped: dict[str, float]) -> list[Line]:
    lines = [line for line in read_lines(pool, share) if line[0] >= since]
    dropped.update((share, line[0]) for line in lines if len(line) == 1)
    return [line for line in lines if len(line) > 1]


def coverage_report(pool: Any, dropped: dict[str, float]) -> dict[str, object]:
    coverage = read_coverage(pool)
    return {
        "begin": coverage.get("begin"),
        "periods": [value for key, value in coverage.items() if key.startswith("host/")],
        "gaps": [value for key, value in coverage.items() if key.startswith("gap/")],
        "dropped": dropped,
    }


@admin.with_cluster()
def find(cluster: Any, request: Request) -> object:
    """`shares` has, for each share, the folders whose changes count too, with the time from which they do."""
    pool, search, limit = open_record(cluster), Search(request), request["limit"]
    dropped: dict[str, float] = {}
    found: list[tuple[str, Line]] = []
    for share, folders in request["shares"].items():
        lines = matching(read_changes(pool, share, request["since"], dropped), search, folders)
        found = sorted([*found, *((share, line) for line in lines)], key=lambda one: -one[1][0])[:limit]
    return {"found": found, "coverage": coverage_report(pool, dropped)}


@admin.with_cluster()
def summarise(cluster: Any, request: Request) -> object:
    pool = open_record(cluster)
    dropped: dict[str, float] = {}
    changes = read_changes(pool, request["share"], request["since"], dropped)
    busiest = actors(changes, request["folders"], request["bin"])[: request["limit"]]
    return {"actors": busiest, "coverage": coverage_report(pool, dropped)}
