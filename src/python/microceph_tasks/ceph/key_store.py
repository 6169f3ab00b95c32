"""Writes many values of the monitors' key store with one connection."""

import errno
import hashlib
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from . import admin

# The monitors commit simultaneous writes together.
WRITERS = 16


@admin.with_cluster(client_mount_timeout="10")
def replace(cluster: Any, request: dict[str, Any]) -> list[str]:
    """Writes each value whose key still has the SHA-256 `previous`, or no value. Returns the keys that were written."""

    def write(entry: dict[str, Any]) -> bool:
        def send(verb: str, value: str = "") -> Any:
            command = json.dumps({"prefix": f"config-key {verb}", "key": entry["key"]})
            return cluster.mon_command(command, value.encode())

        code, stored, _ = send("get")
        present = hashlib.sha256(stored).hexdigest() if code == 0 else None
        return code in (0, -errno.ENOENT) and present == entry["previous"] and send("set", entry["value"])[0] == 0

    with ThreadPoolExecutor(WRITERS) as pool:
        results = pool.map(write, request["entries"])
        return [entry["key"] for entry, is_written in zip(request["entries"], results, strict=True) if is_written]
