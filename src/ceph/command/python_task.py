"""Runs one function of a module that uses Ceph's libraries (see python-task.ts)."""

import json
import os
import sys
from collections.abc import Callable
from typing import Any, NoReturn

import rados


def connect(options: dict[str, str], user: str, conffile: str) -> Any:
    cluster = rados.Rados(rados_id=user, conffile=conffile, conf={**options, "admin_socket": "", "log_file": ""})
    cluster.connect()
    return cluster


def connect_foreign(access: dict[str, str]) -> Any:
    """Connects to another cluster. `access` is a ForeignAccess of rbd.ts."""
    options = {"mon_host": access["monHost"], "key": access["key"], "client_mount_timeout": "30"}
    return connect(options, access["client"], "/dev/null")


def run(work: Callable[[Any, dict[str, Any]], Any], **options: str) -> NoReturn:
    """Calls `work` with this cluster's administrator connection and the request, prints the result, and exits."""
    try:
        request = json.load(sys.stdin)
        result = work(connect({**options, "keyring": request["keyring"]}, "admin", request["conf"]), request)
    except Exception as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)
    print(f"result: {json.dumps(result)}", flush=True)
    os._exit(0)
