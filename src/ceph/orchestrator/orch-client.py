"""Calls to microcephd's API on the manager's host.

An unprivileged manager has a socket of its own, which accepts only the routes in manager-routes.ts.
"""

import http.client
import json
import os
import socket
from typing import Any, List, Optional
from urllib.parse import quote

from orchestrator import OrchestratorError

# Seconds. A manager does little else while it answers `ceph orch`, so that nothing here takes long.
_answer = 15
# In which most of what is refused has been refused; what lasts longer goes on by itself.
_refusal = 3
# So many times that for what must have ended before the caller goes on.
_rounds = 15


class _Connection(http.client.HTTPConnection):
    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=_answer)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Client:
    """`host`: the member that this manager runs on."""

    def __init__(self, host: str) -> None:
        self._host = host

    def ask(self, method: str, path: str, body: Optional[dict] = None, target: Optional[str] = None) -> Any:
        """What that member says, or the one named. Raises OrchestratorError with its own words."""
        if target is not None:
            path += ("&" if "?" in path else "?") + "target=" + quote(target, safe="")
        prefer = "respond-async" if method == "GET" else "respond-async, wait=9"
        headers = {"Content-Type": "application/json", "Prefer": prefer}
        connection = _Connection(os.environ.get("MICROCEPH_MANAGER_SOCKET") or os.environ["MICROCEPH_CONTROL_SOCKET"])
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            reply = json.loads(connection.getresponse().read())
        except (OSError, http.client.HTTPException, ValueError) as error:
            raise OrchestratorError(f"microcephd does not answer on {self._host}: {error}") from error
        finally:
            connection.close()
        if reply["type"] == "error":
            said = reply["metadata"]
            raise OrchestratorError(f"{reply['error']} ({said['code']}). {said['remedy']}")
        return reply["metadata"]

    def begin(self, method: str, path: str, body: dict, target: Optional[str] = None, to_end: bool = False) -> str:
        """Begin a job; returns how it goes. Raises OrchestratorError if it fails at once, or misses `to_end`."""
        job = self.ask(method, path, body, target)
        wait = f"/1.0/jobs/{quote(job['id'], safe='')}/wait?timeout={_refusal}"
        for _ in range(_rounds if to_end else 1):
            job = self.ask("GET", wait, None, target)
            if job["state"] == "running":
                continue
            if _faults(job):
                raise OrchestratorError("; ".join(_faults(job)))
            waits = (job["result"] or {}).get("waits_for") if job["kind"] == "service.place" else None
            return f"waits for {waits}" if waits else "done"
        see = f"see: microceph jobs show {job['id']} --target {target or self._host}"
        if to_end:
            raise OrchestratorError(f"not done yet, {see}")
        return f"started, {see}"


def _faults(job: dict) -> List[str]:
    """As in MicroCeph, a refused disk or maintenance is a job that succeeds, with the refusal in its result."""
    result = job["result"]
    if job["state"] == "failure":
        return [f"{job['error']['message']} ({job['error']['code']})"]
    if job["kind"] == "disk.add":
        return [f"{disk['path']}: {disk['error']}" for disk in result["report"] if disk["report"] == "Failure"]
    if job["kind"] == "cluster.maintenance" and not result["done"]:
        return [step["error"] for step in result["steps"] if step["error"]]
    return []
