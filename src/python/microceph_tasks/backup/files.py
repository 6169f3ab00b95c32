"""Saves and restores the files of a share or file system, which is mounted at the current directory."""

import contextlib
import fcntl
import hashlib
import itertools
import os
import random
import re
import shutil

from ..ceph.metadata import confirm_changes, restore_creation_times
from ..runner import ProgramFailed, Request, send
from ..snapshots.names import TEMPORARY_PREFIX as STAGING_PREFIX
from ..snapshots.names import Naming
from ..snapshots.paths import has_entry, is_present, split
from ..snapshots.space import pool_of, quota_shortage
from .contents import Contents
from .conversion import adapt_top, repair_tree
from .file_sizes import mark_damaged, original_sizes
from .long_paths import restore_paths
from .lost_files import lost_file_arguments
from .placement import DIRECTORY, VOLUMES, changed_permissions, is_directory, is_vacant, lacks_anything, merge
from .stages import estimated_bytes, stage_arguments
from .stored import report_loss, stored_bytes
from .streams import SAMPLE_BYTES, report, sample_of

SAMPLE_COUNT = 3
# A sample is chosen among this many entries of a directory, so that a huge directory costs no time.
LISTED_ENTRIES = 1000
# A copy has failed for lack of space if less than this is free.
LOW_SPACE_BYTES = 64 * 1024 * 1024
IN_PLACE_STAGING = re.compile(re.escape(STAGING_PREFIX) + "[0-9a-f]{8}")


def random_file(excluded: list[str]) -> str | None:
    """Descends at random. Returns None at an empty directory."""
    directory = ""
    while True:
        with os.scandir(directory or ".") as entries:
            choices = [
                entry
                for entry in itertools.islice(entries, LISTED_ENTRIES)
                # A name that is not valid UTF-8 could not be passed to restic later.
                if entry.name.isprintable()
                and not entry.name.startswith(STAGING_PREFIX)
                and directory + entry.name not in excluded
                and (entry.is_dir(follow_symlinks=False) or entry.is_file(follow_symlinks=False))
            ]
        if not choices:
            return None
        chosen = random.choice(choices)
        if chosen.is_file(follow_symlinks=False):
            return directory + chosen.name
        directory += f"{chosen.name}/"


def save(request: Request) -> None:
    """Reports samples that were read without restic, and then replaces this process with restic."""
    # A backup without the missing files would become the newest, and the repeated restore would use it.
    staging = unfinished_restore(request["shares"])
    if staging is not None:
        raise OSError(
            f"a restore into it is unfinished; repeat the restore, or abandon it by deleting {staging} as root"
        )
    sampled: set[str] = set()
    for _ in range(4 * SAMPLE_COUNT):
        try:
            path = random_file(request["excluded"])
            if path is None or path in sampled:
                continue
            with open(path, "rb") as file:
                report("sample", **sample_of(file.read(SAMPLE_BYTES), f"{request['root']}/{path}"))
        except OSError:
            # restic reports what cannot be read.
            continue
        sampled.add(path)
        if len(sampled) == SAMPLE_COUNT:
            break
    total = estimated_bytes(request["excluded"])
    report("estimate", total_bytes=total)
    # Without this option, restic walks all directories a second time, only to learn the total for its progress.
    restic = [*request["restic"], "--no-scan", *lost_file_arguments(request), *stage_arguments(request, total)]
    # restic replaces this process, so its exit code decides whether the result counts.
    send(result=None)
    os.execvp(restic[0], restic)


def open_staging(name: str) -> tuple[int, int]:
    """Opens the staging directory and its lock. Clients can rename it, so only its descriptor may be used."""
    if not is_present(name):
        os.mkdir(name, 0o700)
    descriptor = os.open(name, DIRECTORY)
    status = os.fstat(descriptor)
    if status.st_uid != os.geteuid() or status.st_mode & 0o077:
        raise FileExistsError(f"{name} was not created by a restore; remove or rename it")
    lock = os.open("lock", os.O_RDWR | os.O_CREAT, 0o600, dir_fd=descriptor)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise OSError("another member is restoring the same files") from None
    return descriptor, lock


def remove_staging(name: str, descriptor: int, lock: int) -> None:
    os.close(lock)
    os.unlink("lock", dir_fd=descriptor)
    os.rmdir(name)


def is_empty() -> bool:
    with os.scandir(".") as entries:
        return all(entry.name.startswith(STAGING_PREFIX) for entry in entries)


def unfinished_restore(shares: str | None) -> str | None:
    """The staging directory of a restore that has still to move files into this directory itself."""
    names = [name for name in os.listdir(".") if name.startswith(STAGING_PREFIX)]
    if names and is_empty():
        return names[0]
    for name in filter(IN_PLACE_STAGING.fullmatch, names):
        # A client may have written files meanwhile, or the restore may have moved some of its files already.
        has_files = any(is_present(f"{name}/{tree}") for tree in ("partial", "ready"))
        if is_vacant(shares) or (has_files and os.lstat(name).st_uid == os.geteuid()):
            return name
    return None


def free_name(name: str, naming: Naming) -> str:
    """The first free name of NAME, NAME-2, and so on."""
    names = (name if number == 1 else f"{name}-{number}" for number in itertools.count(1))
    taken = set(map(naming.key, os.listdir(".")))
    return next(one for one in names if naming.key(one) not in taken)


def move_beside(tree: str, name: str, naming: Naming) -> str:
    free = free_name(name, naming)
    os.rename(tree, free)
    return free


def move_in_place(tree: str, request: Request, naming: Naming) -> str:
    """Moves the restored entries here. Entries whose names were taken in the meantime go to a directory beside them."""
    return "" if merge(tree, naming, request["shares"]) else move_beside(tree, request["name"], naming)


def staging_name(request: Request, in_place: bool) -> str:
    suffix = "" if in_place else "-" + hashlib.sha256(repr(request["path"]).encode()).hexdigest()[:8]
    return STAGING_PREFIX + request["recorded"] + suffix


def discard_staging(name: str, descriptor: int, lock: int) -> None:
    for tree in {"partial", "ready"}.intersection(os.listdir(descriptor)):
        shutil.rmtree(tree, dir_fd=descriptor)
    remove_staging(name, descriptor, lock)


def discard_other_copies(staging: str) -> None:
    """Removes the unfinished copies of the same path from other backups, unless a restore is using them."""
    pattern = re.compile(IN_PLACE_STAGING.pattern + staging[staging.rindex("-") :])
    for name in filter(pattern.fullmatch, os.listdir(".")):
        if name != staging:
            with contextlib.suppress(OSError):
                discard_staging(name, *open_staging(name))


def is_out_of_space(directory: int) -> bool:
    return shutil.disk_usage(".").free < LOW_SPACE_BYTES or quota_shortage(directory, LOW_SPACE_BYTES) is not None


def belongs_in_place(request: Request, contents: Contents) -> bool:
    if request["path"] is not None:
        return False
    if is_empty() or is_present(staging_name(request, True)):
        return True
    return is_vacant(request["shares"]) and lacks_anything(contents, request["shares"])


def probe(request: Request) -> dict[str, object]:
    """Reports whether `fill` would restore into the directory itself, and changes nothing."""
    return dict(directory="" if belongs_in_place(request, Contents(request)) else None)


def prepare_namespaces(tree: str, namespaces: dict[str, str], contents: Contents) -> None:
    """A confined key reads only its folder's RADOS namespace, and a file gets its namespace when it is created."""
    for folder, namespace in namespaces.items():
        if VOLUMES in contents.names_in("") and folder in contents.names_in(VOLUMES):
            path = f"{tree}/{VOLUMES}/{folder}"
            os.makedirs(path, exist_ok=True)
            os.setxattr(path, "ceph.dir.layout.pool_namespace", namespace.encode())


def subdirectories(directory: str) -> list[str]:
    names = os.listdir(directory) if is_directory(directory) else []
    return list(filter(is_directory, (f"{directory}/{name}" for name in names)))


def set_subvolume_layouts(tree: str, pool: str) -> None:
    """ceph-csi needs `ceph fs subvolume info`, which fails if a subvolume only inherits its layout."""
    for group in subdirectories(f"{tree}/{VOLUMES}"):
        for subvolume in subdirectories(group):
            if is_present(f"{subvolume}/.meta"):
                for files in subdirectories(subvolume):
                    os.setxattr(files, "ceph.dir.layout.pool", pool.encode())


def fill(request: Request) -> dict[str, object]:
    """Restores into a hidden directory. Running it again continues.

    The files are meant for an empty directory itself. Otherwise they become a copy in it, if the request allows that.
    """
    naming, contents = Naming.of(request["naming"]), Contents(request)
    in_place = belongs_in_place(request, contents)
    if not in_place and not request["beside"]:
        return dict(directory=None)
    is_damaged = request["snapshot"] != request["recorded"] and stored_bytes(request) != request["bytes"]
    expected = original_sizes(request) if is_damaged else None
    name = request["name"]
    if is_damaged and expected is None:
        # Any file could have displaced contents, so none may appear under its original path.
        if in_place and is_present(staging_name(request, True)):
            discard_staging(staging_name(request, True), *open_staging(staging_name(request, True)))
        in_place, name = False, f"{name}-unverified"
        report_loss(request, [], is_exact=False)
    staging = staging_name(request, in_place)
    if not in_place:
        discard_other_copies(staging)
    paths = [] if request["path"] is None else contents.find(naming, request["path"])
    here = os.open(".", DIRECTORY)
    pool = pool_of([here])
    if not is_present(staging):
        shortage = contents.shortage(paths or [request["root"]], here, pool)
        if shortage is not None:
            return dict(directory=None, shortage=shortage)
    descriptor, lock = open_staging(staging)
    base = f"/proc/self/fd/{descriptor}"
    is_ready = is_present(f"{base}/ready")
    tree = f"{base}/{'ready' if is_ready else 'partial'}{request['root']}"
    if not is_ready:
        os.makedirs(f"{base}/partial", exist_ok=True)
        if request["path"] is None:
            prepare_namespaces(tree, request["namespaces"], contents)
        try:
            restore_paths(request, paths, f"{base}/partial", descriptor)
            if not all(has_entry(descriptor, split(f"partial{path}")) for path in paths):
                raise FileNotFoundError(f"restic has not restored {request['path']}")
        except (ProgramFailed, FileNotFoundError) as error:
            # The share's users could not delete a copy that has used up their space.
            if not in_place and (isinstance(error, FileNotFoundError) or is_out_of_space(here)):
                discard_staging(staging, descriptor, lock)
            raise
        if expected is not None:
            report_loss(request, mark_damaged(f"{base}/partial", paths or [request["root"]], request["root"], expected))
        if in_place and request["shares"] is not None and pool is not None:
            set_subvolume_layouts(tree, pool)
        if in_place and is_present(tree):
            adapt_top(tree, request["newOwner"] is not None)
    changed = changed_permissions(tree, request["shares"]) if in_place and is_present(tree) else []
    return dict(directory="" if in_place else free_name(name, naming), changed=changed)


def place(request: Request) -> dict[str, object]:
    """Moves the restored files into view. It runs in a later mount than `fill`, so Ceph has stored all their data.

    Running it again continues. It reports no directory if the files are neither staged nor in view.
    """
    directory = request["directory"]
    in_place = directory == ""
    staging = staging_name(request, in_place)
    if is_present(staging):
        descriptor, lock = open_staging(staging)
        base = f"/proc/self/fd/{descriptor}"
        if is_present(f"{base}/partial"):
            os.rename(f"{base}/partial", f"{base}/ready")
        tree = f"{base}/ready{request['root']}"
        staged = os.lstat(tree) if is_present(tree) else None
        if staged is not None:
            naming = Naming.of(request["naming"])
            restore_creation_times(f"{staging}/ready{request['root']}")
            # This cannot be a part of `fill`, in whose next run restic would restore the old names again.
            if request["newOwner"] is not None and request["newOwner"]["ownsAll"]:
                repair_tree(tree, naming, request["newOwner"]["id"])
            confirm_changes()
            if in_place:
                directory = move_in_place(tree, request, naming)
            else:
                directory = move_beside(tree, directory, naming)
        if is_present(f"{base}/ready"):
            os.rmdir(f"{base}/ready")
        remove_staging(staging, descriptor, lock)
        if staged is not None:
            if directory == "":
                os.utime(".", ns=(staged.st_atime_ns, staged.st_mtime_ns))
            return dict(directory=directory)
    is_in_view = not is_vacant(request["shares"]) if in_place else is_present(directory)
    return dict(directory=directory if is_in_view else None)
