"""Decorators that connect a task to Ceph as client.admin (see admin-task.ts)."""

import signal
import sys
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from typing import Any

import rados

from ..runner import Request

Work = Callable[[Any, Request], object]
Decorator = Callable[[Work], Callable[[Request], object]]

# If the process is killed, its session remains for five minutes. This label lets microcephd evict that session from a
# metadata server that would wait for it (see manager-mounts.ts).
LABEL = "microceph=helper"
NO_FILES = {"admin_socket": "", "log_file": ""}


def connect(options: dict[str, str], user: str, conffile: str) -> Any:
    cluster = rados.Rados(rados_id=user, conffile=conffile, conf={**options, **NO_FILES})
    cluster.connect()
    return cluster


def connect_foreign(access: dict[str, str]) -> Any:
    """Connects to another cluster. `access` is a ForeignAccess of rbd.ts."""
    options = {"mon_host": access["monHost"], "key": access["key"], "client_mount_timeout": "30"}
    return connect(options, access["client"], "/dev/null")


def unmount_on_sigterm() -> None:
    """The exception closes the session, which would otherwise delay the clients that write what the task has read."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


def with_cluster(**options: str) -> Decorator:
    def task(work: Work, request: Request) -> object:
        return work(connect({**options, "keyring": request["keyring"]}, "admin", request["conf"]), request)

    return lambda work: partial(task, work)


def with_mount(*, writes: bool = False, **options: str) -> Decorator:
    """Mounts only the request's directory `root` of the file system `fs`, so that no symbolic link leads out of it.

    A task that `writes` gets a `WritingClient`, and succeeds only if Ceph has stored its changes.
    """
    # Tasks for images also work where this binding is not installed.
    import cephfs

    from .writing_client import WritingClient

    def task(work: Work, request: Request) -> object:
        client = (WritingClient if writes else cephfs.LibCephFS)(conffile=request["conf"], auth_id="admin")
        defaults = {**NO_FILES, "keyring": request["keyring"], "client_metadata": LABEL}
        for option, value in {**defaults, **options, **request.get("options", {})}.items():
            client.conf_set(option, value)
        client.mount(mount_root=request.get("root", "/").encode(), filesystem_name=request["fs"])
        try:
            with client.confirming() if writes else nullcontext():
                return work(client, request)
        finally:
            # Unmounting waits until the metadata server has written the changes to its journal.
            client.shutdown()

    return lambda work: partial(task, work)
