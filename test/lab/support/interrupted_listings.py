"""Lets the metadata server fail in the middle of three listings, and prints how each ends.

usage: interrupted_listings.py evict|reject
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import cephfs

COUNT = 2000
CONF = os.environ["CEPH_CONF"]


def ceph(*words: str) -> str:
    return subprocess.check_output(["ceph", *words], text=True)


def mounted() -> cephfs.LibCephFS:
    client = cephfs.LibCephFS(conffile=CONF)
    client.mount(filesystem_name="shares")
    return client


def outcome(rest: Iterator[object]) -> str:
    try:
        return "complete" if 1 + sum(1 for _ in rest) >= COUNT else "short"
    except (cephfs.OSError, OSError) as error:
        return f"error {error.errno}"


base = tempfile.mkdtemp()
Path(base, "key").write_text(ceph("auth", "get-key", "client.admin"))
mount = {"base": base, "directory": ".", "user": "admin", "conf": CONF, "fs": "shares", "root": "/"}
os.environ["MICROCEPH_CEPHFS_CLIENT"] = json.dumps(mount)
sys.path.append(str(Path(__file__).parents[3] / "src/python"))
from microceph_tasks.ceph.libcephfs import Session  # noqa: E402
from microceph_tasks.shares.files import entries_in, status_of  # noqa: E402

writer = mounted()
if status_of(writer, b"/many") is None:
    writer.mkdir(b"/many", 0o755)
    # One reply of the server holds fewer long names.
    for number in range(COUNT):
        writer.close(writer.open(b"/many/%0240d" % number, "w", 0o644))
writer.shutdown()

plain, checked, session = mounted(), mounted(), Session()
handle = plain.opendir(b"/many")
listings: dict[str, Iterator[object]] = {
    "readdir": (entry for entry in iter(lambda: plain.readdir(handle), None) if entry.d_name[:1] != b"."),
    "entries_in": entries_in(checked, b"/many"),
    "session": session.entries(b"/many"),
}
for listing in listings.values():
    next(listing)
if sys.argv[1] == "evict":
    for instance in (plain.get_instance_id(), checked.get_instance_id(), session.call("get_instance_id")):
        ceph("tell", "mds.shares:0", "client", "evict", f"id={instance}")
else:
    for option in ("mds_session_blocklist_on_timeout", "mds_session_blocklist_on_evict"):
        ceph("config", "set", "mds", option, "false")
    ceph("fs", "set", "shares", "refuse_client_session", "true")
    ceph("mds", "fail", "shares:0")
print(json.dumps({name: outcome(listing) for name, listing in listings.items()}), flush=True)
os._exit(0)
