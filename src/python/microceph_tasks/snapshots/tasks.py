"""The tasks of file-task.ts. They run in the directory that has the snapshots, on a private mount."""

from __future__ import annotations

import errno
import os
import signal
import stat
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cached_property, partial
from typing import Any

from ..ceph.metadata import confirm_changes, restore_creation_times
from ..runner import Refusal, answer, send
from .conversion import Conversion
from .copy import TreeCopy, rename
from .entries import QUOTAS, Entry, copy_ceph_attributes, copy_metadata
from .guard import Guard, is_open
from .names import FORK_PREFIX, TEMPORARY_PREFIX, Match, Naming, ambiguity
from .need import Need, OutOfTime
from .pairs import Live, fork_of
from .paths import is_directory, names_in, opened, refuse_detour, remove_tree, required, split, status_of, walked
from .room import Room
from .space import RECYCLE_BIN, pool_of, pool_shortage

MOST_ENTRIES = 5000
TYPES = {stat.S_IFDIR: "directory", stat.S_IFREG: "file", stat.S_IFLNK: "symlink"}
# The name of the restored file or directory within the staging directory.
STAGED = "restored"
STAGED_MATCH = Match(STAGED, STAGED, [], STAGED)
LONGEST_NAME_BYTES = 255
# A tree that takes longer to measure is measured by the job instead of the request.
INSPECTION_SECONDS = 3


class Tasks:
    """Each public method is an action. `browse` and `inspect` take paths as typed, and the others as stored."""

    def __init__(self, root: int, request: dict[str, Any]) -> None:
        self._root = root
        self._request = request
        self._live = split(request["live"])
        self._naming = Naming.of(request["naming"])
        self._snapshot: str = request.get("snapshot", "")
        self._path = split(request.get("path", ""))
        self._to = split(request.get("to") or "")
        self._temporary = TEMPORARY_PREFIX + request.get("temporary", "")
        self._reported = 0.0

    def snapshots(self) -> object:
        """Lists the directory's own snapshots. Those of a parent directory begin with an underscore."""
        found = []
        for name in os.listdir(".snap"):
            # A schedule may remove a snapshot at any moment.
            with suppress(FileNotFoundError):
                if not name.startswith("_"):
                    found.append({"name": name, "seconds": float(os.getxattr(f".snap/{name}", "ceph.snap.btime"))})
        return found

    def create(self) -> object:
        try:
            with suppress(FileExistsError):
                os.mkdir(f".snap/{self._snapshot}")
        except OSError as error:
            if error.errno == errno.EMLINK:
                raise Refusal("SNAPSHOT_LIMIT", "the file system has too many snapshots") from error
            raise
        return {}

    def remove(self) -> object:
        with suppress(FileNotFoundError):
            os.rmdir(f".snap/{self._snapshot}")
        return {}

    def browse(self) -> object:
        """Lists a directory of a snapshot, with its subdirectories first."""
        missing = f"the snapshot {self._snapshot} has no directory {'/'.join(self._path)}"
        self._find_path(missing)
        with self._files_in(self._snapshot) as top, required(top, self._path, missing) as directory:
            with os.scandir(directory) as entries:
                names = sorted((not one.is_dir(follow_symlinks=False), one.name.lower(), one.name) for one in entries)
            listed = [describe(Entry(directory, name)) for _, _, name in names[:MOST_ENTRIES]]
        return {"entries": listed, "truncated": len(names) > MOST_ENTRIES}

    def inspect(self) -> object:
        """Checks that a restore can begin, and describes what it would copy."""
        self._find_path(self._missing())
        with self._source() as source, self._files_in(None) as live:
            if self._request.get("to"):
                self._find_destination(source, live)
            current = self._current(self._to or self._path)
            refuse_detour(live, current[:-1])
            described = {**describe(source), "presentPath": "/".join(self._present_path())}
            # Ceph's recursive size of a directory is approximate in a snapshot. It only serves to show progress.
            with suppress(OSError):
                described["bytes"] = int(os.getxattr(source.path, "ceph.dir.rbytes", follow_symlinks=False))
        try:
            space = self._measure(time.monotonic() + INSPECTION_SECONDS)
        except OutOfTime:
            space = None
        return {**described, "path": "/".join(self._path), "to": "/".join(self._to) or None, "space": space}

    def measure(self) -> object:
        """Reports the limit that a restore would exceed, if there is one."""
        return self._measure(float("inf"))

    def delete_changed(self) -> object:
        """Deletes the changed files of the confirmed folders. It compares as thoroughly as their count did."""
        with self._source() as source, self._files_in(None) as live:
            with walked(live, self._current(self._path)[:-1]) as parent:
                need = Need(self._conversion, True, True, float("inf"))
                need.on_changed = Room(live, self._request["room"]).delete
                need.add(source, parent, self._match(source, parent))
        return {}

    def stage(self) -> object:
        """Copies into a directory beside the destination that only root can enter. Continues an earlier run."""
        copy = TreeCopy(self._conversion, self._temporary, self._report, None, self._request.get("lost", []))
        with self._source() as source, self._parent_of(self._to) as parent:
            with suppress(FileExistsError):
                os.mkdir(self._temporary, 0o700, dir_fd=parent)
            with opened(parent, self._temporary) as staging:
                if os.fstat(staging).st_uid != os.geteuid():
                    raise Refusal("RESTORE_FAILED", f"a client has replaced the directory {self._temporary}")
                copy.run(source, Live(staging, None, ()), STAGED_MATCH)
                if status_of(staging, STAGED) is None:
                    remedy = "restore it from a backup, or copy what is left from the previous versions or from .snap"
                    raise Refusal("RESTORE_FAILED", f"this file has lost data in the cluster; {remedy}")
        self._restore_creation_times([*self._current(self._to)[:-1], self._temporary, STAGED])
        self._require_snapshots(self._snapshot)
        damaged = ["/".join([*self._path, *split(path)[1:]]) for path in copy.damaged]
        return {"files": copy.files, "deleted": 0, "skipped": [], "skippedCount": 0, "damaged": damaged}

    def publish(self) -> object:
        """Gives a staged copy its name. Its resource fork comes first, so that the file appears whole. Idempotent."""
        with self._parent_of(self._to) as parent:
            with walked(parent, [self._temporary]) as staging:
                if staging is not None and status_of(staging, STAGED) is not None:
                    fork = fork_of(self._naming, Entry(staging, STAGED))
                    fork_name = self._naming.fork_name(self._to[-1])
                    self._refuse_taken(parent, self._to[-1])
                    if fork is not None and fork_name is not None:
                        self._refuse_taken(parent, fork_name)
                        rename(fork, Entry(parent, fork_name))
                    rename(Entry(staging, STAGED), Entry(parent, self._to[-1]))
            remove_tree(parent, self._temporary)
            if status_of(parent, self._to[-1]) is None:
                raise Refusal("RESTORE_FAILED", "a client has moved or deleted the restored copy")
        return {}

    def discard(self) -> object:
        """Removes a staged copy. Idempotent."""
        with self._files_in(None) as live, walked(live, self._current(self._to)[:-1]) as parent:
            if parent is not None:
                remove_tree(parent, self._temporary)
        return {}

    def replace(self) -> object:
        """Restores in place. The snapshot `safety` holds everything that is replaced. Continues an earlier run."""
        safety = self._request["safety"]
        is_listed = partial(is_open, self._request["openList"], self._naming)
        guard = Guard(self._conversion, lambda: self._require_snapshots(self._snapshot, safety), is_listed)
        copy = TreeCopy(self._conversion, self._temporary, self._report, guard, self._request.get("lost", []))
        with self._source() as source, self._files_in(safety) as saved, self._parent_of(self._path) as parent:
            parents = self._current(self._path)[:-1]
            with walked(saved, parents) as before:
                live = Live(parent, before, tuple(parents))
                # Deleting comes first, because it makes room in the quota.
                if self._request["deletes"]:
                    guard.delete_extras(source, live, self._match(source, parent), lambda: self._report(0, 0))
                copy.run(source, live, self._match(source, parent))
            self._restore_creation_times([*parents, self._match(source, parent).current])
        skipped = {"skipped": guard.skipped, "skippedCount": guard.skipped_count}
        counts = {"files": copy.files, "replaced": copy.replaced, "deleted": guard.deleted}
        return {**counts, "damaged": copy.damaged, **skipped}

    def undelete(self) -> object:
        """Moves an entry of the recycle bin back, and returns its path. It gets another name if its own is taken."""
        typed = self._request["recycled"]
        missing = f"the recycle bin does not contain {typed}; it may have been restored or deleted already"
        with self._files_in(None) as live, ExitStack() as stack:
            found = self._naming.find(f"{RECYCLE_BIN}/{typed}", partial(names_in, live)) or []
            if len(found) < 2:
                raise Refusal("NOT_FOUND", missing)
            source = Entry(stack.enter_context(required(live, found[:-1], missing)), found[-1])
            parent, way = live, list[str]()
            for folder in found[1:-1]:
                present = self._spelling_in(parent, folder)
                if present is None:
                    create_like(Entry(parent, folder), None, self._temporary, Conversion(self._naming))
                elif not is_directory(status_of(parent, present)):
                    break
                way.append(present or folder)
                parent = stack.enter_context(opened(parent, way[-1]))
            beside = self._request["beside"]["directory" if is_directory(source.status()) else "file"]
            prefix_length = self._request["prefixLength"]
            names = (source.name[prefix_length:], beside)
            fork = fork_of(self._naming, source) or fork_of(self._naming, source, prefix_length)

            def is_free(name: str) -> bool:
                needed = [name, fork and self._naming.fork_name(name)]
                return all(self._spelling_in(parent, one) is None for one in needed if isinstance(one, str))

            name = next(filter(is_free, names), None)
            if name is None:
                raise Refusal("NAME_TAKEN", f"{beside} already exists; try again")
            fork_name = self._naming.fork_name(name)
            # The fork moves first, so that the file appears whole. A client may have taken a name during the listing.
            if fork is not None and fork_name is not None:
                self._refuse_taken(parent, fork_name)
                rename(fork, Entry(parent, fork_name))
            self._refuse_taken(parent, name)
            rename(source, Entry(parent, name))
        return "/".join([*way, name])

    def _spelling_in(self, parent: int, name: str) -> str | None:
        """The entry that clients reach by a name."""
        if status_of(parent, name) is not None:
            return name
        return next((one for one in os.listdir(parent) if self._naming.key(one) == self._naming.key(name)), None)

    @cached_property
    def _conversion(self) -> Conversion:
        with self._files_in(None) as live, walked(self._root, [".snap", self._snapshot, *self._live]) as top:
            if top is None or "owner" not in self._request:
                return Conversion(self._naming)
            return Conversion.between(top, live, self._naming, self._request["owner"])

    def _restore_creation_times(self, copy: list[str]) -> None:
        source = [".snap", self._snapshot, *self._live, *self._path]
        restore_creation_times("/".join([*self._live, *copy]), "/".join(source))

    def _missing(self) -> str:
        return f"the snapshot {self._snapshot} does not contain {'/'.join(self._path)}"

    def _find_path(self, missing: str) -> None:
        """Replaces the path that the user has typed with the snapshot's spelling."""
        with self._files_in(self._snapshot) as top:
            found = self._naming.find("/".join(self._path), partial(names_in, top))
        if found is None:
            raise Refusal("NOT_FOUND", missing)
        self._path = found

    def _find_destination(self, source: Entry, live: int) -> None:
        """Replaces the destination that the user has typed with the names that exist, or that a client would create."""
        typed = self._naming.split("/".join(self._to))
        if not typed or ".." in typed or ".snap" in typed:
            raise Refusal("USAGE", "--to must be a new path inside the share, without .. or .snap")
        found = self._naming.follow(typed, partial(names_in, live))
        if len(found) == len(typed):
            raise taken(found)
        self._to = [*found, *map(self._naming.new_name, typed[len(found) :])]
        fork_name = self._naming.fork_name(self._to[-1])
        has_fork = fork_of(self._naming, source) is not None
        if has_fork and fork_name is None:
            raise Refusal("USAGE", f"the file has a resource fork, so its name must not begin with {FORK_PREFIX}")
        names = [*self._to, fork_name] if has_fork and fork_name else self._to
        if any(len(os.fsencode(name)) > LONGEST_NAME_BYTES for name in names):
            raise Refusal("USAGE", "a name in --to is too long")
        with walked(live, self._to[:-1]) as parent:
            # A fork that was left behind would become a part of the restored file.
            if parent is not None and fork_name is not None:
                self._refuse_taken(parent, fork_name)

    def _way(self, path: list[str]) -> Iterator[tuple[Match, set[str]]]:
        """Matches each name of a path, and lists the current names beside it that the snapshot lacks."""
        current: list[str] = []
        for depth, name in enumerate(path):
            # A copy must stay removable after its snapshot is gone.
            stored = names_in(self._root, [".snap", self._snapshot, *self._live, *path[:depth]])
            present = set(names_in(self._root, [*self._live, *current]))
            [match] = self._conversion.match([name], stored, present)
            yield match, present.difference(stored)
            current.append(match.current)

    def _present_path(self) -> list[str]:
        """The restored path as the share spells such names now."""
        return [match.target for match, _ in self._way(self._path)]

    def _current(self, path: list[str]) -> list[str]:
        """A path with the current spelling of the directories on the way."""
        current, key = list[str](), self._naming.key
        for match, newer in self._way(path[:-1]):
            others = sorted(one for one in newer if key(one) == key(match.current))
            if match.current != match.target and len(others) > 1:
                raise ambiguity(current, match.name, others)
            current.append(match.current)
        return [*current, *path[-1:]]

    def _match(self, source: Entry, parent: int | None) -> Match:
        return self._conversion.match([source.name], os.listdir(source.directory), names_in(parent, []))[0]

    def _measure(self, end: float) -> dict[str, object]:
        """A restore is refused only after a second, thorough measurement, which reads files."""
        with self._source() as source, ExitStack() as stack:
            way = [*self._live, *self._current(self._to or self._path)[:-1]]
            found = [stack.enter_context(walked(self._root, way[:depth])) for depth in range(len(way) + 1)]
            if self._request["inPlace"]:
                parent, match = found[-1], self._match(source, found[-1])
                tree = stack.enter_context(walked(parent, [match.current]))
            else:
                # An earlier run may have copied a part.
                parent, match = stack.enter_context(walked(found[-1], [self._temporary])), STAGED_MATCH
                tree = None
            # Restored files keep their layouts, so the snapshot's directories take precedence.
            top, names = stack.enter_context(self._files_in(self._snapshot)), self._path
            stored = [stack.enter_context(walked(top, names[:depth])) for depth in range(len(names) + 1)]
            pool = pool_of([one for one in (*found, tree, *stored) if one is not None])
            above = found[:-1] if match.current == "." else found
            live = stack.enter_context(self._files_in(None))
            room = Room(live, self._request["room"]) if "room" in self._request else None
            for is_thorough in (False, True):
                need = Need(self._conversion, self._request["deletes"], is_thorough, end)
                if is_thorough and room is not None:
                    need.on_changed = room.count
                if match.current != ".":
                    need.add_leftovers(parent)
                need.add(source, parent, match)
                for directory in filter(None, above):
                    need.check_above(directory)
                shortage = need.shortage or pool_shortage(pool, need.written, self._request["writable"])
                if shortage is None:
                    break
            changed = {} if room is None else {"changed": room.totals()}
        return {"shortage": shortage, "extra": need.deletable, **changed}

    @contextmanager
    def _files_in(self, snapshot: str | None) -> Iterator[int]:
        names = self._live if snapshot is None else [".snap", snapshot, *self._live]
        missing = "the share's directory does not exist" if snapshot is None else f"there is no snapshot {snapshot}"
        with required(self._root, names, missing, None if snapshot is None else "no-snapshot") as directory:
            yield directory

    @contextmanager
    def _source(self) -> Iterator[Entry]:
        missing = self._missing()
        with self._files_in(self._snapshot) as top, required(top, self._path[:-1], missing) as parent:
            entry = Entry(parent, self._path[-1] if self._path else ".")
            if entry.status() is None:
                raise Refusal("NOT_FOUND", missing)
            yield entry

    @contextmanager
    def _parent_of(self, path: list[str]) -> Iterator[int]:
        """Opens the current parent directory of a path, and creates it if it is missing."""
        names = self._current(path)[:-1]
        stored = self._path if path[:-1] == self._present_path()[:-1] else path
        moved = f"a client has moved or deleted {'/'.join(names)}"
        with self._files_in(None) as live, self._files_in(self._snapshot) as top:
            refuse_detour(live, names)
            for depth, name in enumerate(names):
                with required(live, names[:depth], moved) as parent, walked(top, stored[: depth + 1]) as former:
                    if status_of(parent, name) is None:
                        create_like(Entry(parent, name), former, self._temporary, self._conversion)
            with required(live, names, moved) as parent:
                yield parent

    def _refuse_taken(self, parent: int, name: str) -> None:
        for one in os.listdir(parent):
            if self._naming.key(one) == self._naming.key(name):
                raise taken([*self._to[:-1], one])

    def _require_snapshots(self, *names: str) -> None:
        """Files that are read from a removed snapshot can contain zeros. A listing always asks the metadata server."""
        for name in set(names) - set(os.listdir(".snap")):
            raise Refusal("RESTORE_FAILED", f"the snapshot {name} was removed during the restore")

    def _report(self, files: int, copied: int) -> None:
        if time.monotonic() - self._reported >= 0.5:
            self._reported = time.monotonic()
            send(progress={"files": files, "bytes": copied})


def taken(path: list[str]) -> Refusal:
    return Refusal("NAME_TAKEN", f"{'/'.join(path)} already exists; choose another name with --to")


def create_like(directory: Entry, former: int | None, temporary: str, conversion: Conversion) -> None:
    """Creates a directory as it is in the snapshot, or else with the owner and attributes of its parent.

    The directory gets its name last, so that a killed run leaves no directory with the wrong owner or layout.
    """
    model = directory.directory if former is None else former
    remove_tree(directory.directory, temporary)
    os.mkdir(temporary, 0o755, dir_fd=directory.directory)
    with opened(directory.directory, temporary) as created:
        if former is not None:
            copy_ceph_attributes(former, created, "dir.layout", *QUOTAS)
        copy_metadata(Entry(model, "."), conversion.status(os.fstat(model)), Entry(created, "."), created)
    os.rename(temporary, directory.name, src_dir_fd=directory.directory, dst_dir_fd=directory.directory)


def describe(entry: Entry) -> dict[str, object]:
    status = os.stat(entry.name, dir_fd=entry.directory, follow_symlinks=False)
    kind = TYPES.get(stat.S_IFMT(status.st_mode), "other")
    size = status.st_size if kind == "file" else None
    return {"name": entry.name, "type": kind, "bytes": size, "seconds": status.st_mtime}


def run(request: dict[str, Any]) -> object:
    # The exception lets the copy remove its unfinished file.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    sys.setrecursionlimit(20_000)
    os.umask(0)
    try:
        result = getattr(Tasks(os.open(".", os.O_RDONLY), request), request["action"])()
        confirm_changes()
        return answer(result) if request["action"] in ("snapshots", "browse", "inspect") else result
    except OSError as error:
        raise Refusal("PROGRAM_FAILED", f"the file system reported an error: {error}") from error
