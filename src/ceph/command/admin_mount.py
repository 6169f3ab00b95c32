"""Runs one function on a CephFS file system that libcephfs has mounted as client.admin (see admin-mount.ts)."""

import json
import os
import sys
from collections.abc import Callable
from typing import Any, NoReturn

import cephfs

# If the process is killed, its session remains for five minutes. This label lets microcephd evict that session from a
# metadata server that would wait for it (see manager-mounts.ts).
LABEL = "microceph=helper"


def run(work: Callable[[Any, dict[str, Any]], str], **options: str) -> NoReturn:
    """Calls `work` with the client and the request, prints the result, and ends the process."""
    try:
        request = json.loads(os.environ.pop("MICROCEPH_ADMIN_MOUNT"))
        client = cephfs.LibCephFS(conffile=request["conf"], auth_id="admin")
        defaults = {"keyring": request["keyring"], "admin_socket": "", "log_file": "", "client_metadata": LABEL}
        for option, value in {**defaults, **options, **request.get("options", {})}.items():
            client.conf_set(option, value)
        client.mount(mount_root=request.get("root", "/").encode(), filesystem_name=request["fs"])
        try:
            result = work(client, request)
        finally:
            # Unmounting waits until the metadata server has written the changes to its journal.
            client.shutdown()
    except Exception as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)
    print(f"result: {result}", flush=True)
    os._exit(0)
