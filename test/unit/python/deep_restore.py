"""Backs up paths near Linux's limit, and runs one step of their restore. It prints the state of the deepest entries."""

import os
import subprocess
import sys
from unittest.mock import MagicMock, patch

sys.modules["cephfs"] = sys.modules["rados"] = MagicMock()

from microceph_tasks.backup import conversion, file_sizes, long_paths, stored  # noqa: E402
from microceph_tasks.ceph import metadata  # noqa: E402
from microceph_tasks.snapshots.names import Naming  # noqa: E402

base, step = sys.argv[1:]
DIRECTORIES = ["Deep Földer", *["語" * 64] * 20]
# The file's path in the backup has the largest possible length.
FILE = "a:b".ljust(4095 - len(os.fsencode("/".join([base, "files", *DIRECTORIES, ""]))), "f")


def enter(top: str) -> None:
    for name in [top, *DIRECTORIES]:
        os.makedirs(name, exist_ok=True)
        os.chdir(name)


enter(f"{base}/files")
with open(FILE, "w") as file:
    file.write("whole")
os.chown(FILE, 501, 502)
os.chdir(base)
restic = ["restic", "--json", "--quiet", "--no-cache", f"--repo={base}/repository"]
subprocess.run([*restic, "backup", "files"], check=True, stdout=subprocess.DEVNULL)
request = {"restic": restic, "snapshot": "latest"}
staging = "partial".ljust(100, "-")
os.mkdir(staging)
descriptor = os.open(".", os.O_RDONLY)
target = f"/proc/self/fd/{descriptor}/{staging}"
with patch.object(metadata, "IS_CONFINED", step == "snap"), patch.object(metadata, "chown", os.chown):
    # The second run continues an interrupted restore.
    for _ in range(2 if step == "snap" else 1):
        long_paths.restore_paths(request, [], target, descriptor)
enter(f"{target}/files")
if step == "writer":
    conversion.repair_tree(f"{target}/files", Naming.of("mapped"), 600)
if step == "repair":
    os.truncate(FILE, 1)
    sizes = stored.DigestSet(file_sizes.listed_digests(stored.nodes(request, "latest")))
    assert list(file_sizes.mark_damaged(target, ["/files"], "/files", sizes)) == ["/".join([*DIRECTORIES, FILE])]
for name in os.listdir("."):
    print(name.replace(FILE[3:], ""), os.stat(name).st_uid, os.stat(name).st_gid)
