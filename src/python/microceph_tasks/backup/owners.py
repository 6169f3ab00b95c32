"""Runs `restic restore` so that the files get their owners, even in the snap, where restic may not set them."""

import os
import posixpath
import stat
from collections.abc import Iterator
from contextlib import contextmanager

from ..ceph import metadata as cephfs_metadata
from ..host.system_call_filter import disable_system_call
from ..runner import Request
from ..snapshots.paths import is_present
from .deep_trees import entries_from, shortened
from .stored import Node, listed_name, nodes
from .streams import finish, start

# The system call with which restic sets an owner, on each architecture that has a snap.
FCHOWNAT = {"x86_64": 260, "aarch64": 54}


def run_restore(argv: list[str], descriptor: int) -> None:
    """Runs restic with a target below the open directory `descriptor`. It must be called inside `restoring_owners`."""

    def leave_owners() -> None:
        # restic has no option to leave the owners alone, and would count each refusal as a failed file.
        disable_system_call(FCHOWNAT[os.uname().machine], 0)

    finish(start(argv, pass_fds=[descriptor], preexec_fn=leave_owners if cephfs_metadata.IS_CONFINED else None))


@contextmanager
def restoring_owners(request: Request, target: str) -> Iterator[None]:
    """Encloses all runs of restic that restore into `target`, which is hidden from clients."""
    if not cephfs_metadata.IS_CONFINED:
        yield
        return
    # restic can set an access list only on a file of its own, and an interrupted run may have set some owners.
    for _, short, _ in entries_from(target):
        cephfs_metadata.chown(short, 0, 0, follow_symlinks=False)
    yield
    for short, node in restored_nodes(request, target):
        mode = os.lstat(short).st_mode
        cephfs_metadata.chown(short, node["uid"], node["gid"], follow_symlinks=False)
        # A change of owner clears these bits.
        if mode & (stat.S_ISUID | stat.S_ISGID):
            os.chmod(short, stat.S_IMODE(mode))
    cephfs_metadata.confirm_changes()


def restored_nodes(request: Request, target: str) -> Iterator[tuple[str, Node]]:
    """The nodes of the snapshot that exist below `target`, each with its shortened path there."""
    directories = {"/": target}
    # restic replaces invalid UTF-8 in its listing, so different files can have the same listed name. It sorts by the
    # original bytes, so the nth entry with a listed name is the nth such file in byte order.
    alike: dict[tuple[str, str], Iterator[str]] = {}
    for node in nodes(request, request["snapshot"]):
        parent, name = directories.get(posixpath.dirname(node["path"])), node["name"]
        if parent is None:
            continue
        with shortened(parent) as directory:
            if "\ufffd" in name:
                if (parent, name) not in alike:
                    spellings = [one for one in os.listdir(directory) if listed_name(one) == name]
                    alike[parent, name] = iter(sorted(spellings, key=os.fsencode))
                name = next(alike[parent, name], name)
            if is_present(f"{directory}/{name}"):
                if node["type"] == "dir":
                    directories[node["path"]] = f"{parent}/{name}"
                yield f"{directory}/{name}", node
