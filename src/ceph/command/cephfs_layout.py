"""Makes new files of a CephFS file system go to another data pool. Ceph has no command for that, only its library."""

import json
import os
import sys
from typing import NoReturn


def set_root_pool(request: str) -> NoReturn:
    """Sets the layout of the root directory, which all other directories inherit, and ends the process."""
    try:
        import cephfs

        fields = json.loads(request)
        client = cephfs.LibCephFS(conffile=fields["conf"], auth_id="admin")
        client.conf_set("keyring", fields["keyring"])
        client.conf_set("admin_socket", "")
        client.mount(filesystem_name=fields["fs"])
        try:
            client.setxattr("/", "ceph.dir.layout.pool", fields["pool"].encode(), 0)
        finally:
            # Unmounting waits until the metadata server has written the change to its journal.
            client.shutdown()
    except Exception as error:
        print(error, file=sys.stderr, flush=True)
        os._exit(1)
    print("layout set", flush=True)
    os._exit(0)
