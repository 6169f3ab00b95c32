"""Reads or writes one file of CephFS with a client's key.

Usage: read-with-key.py CONF USER FS ROOT PATH [TEXT]
Mounts ROOT, writes TEXT to PATH if it is given, and prints the contents of PATH, or "refused" if the key lacks access.
"""

import errno
import sys

import cephfs


def access(conf: str, user: str, fs: str, root: str, path: str, text: str | None = None) -> str:
    client = cephfs.LibCephFS(conffile=conf, auth_id=user)
    client.conf_set("client_mount_timeout", "60")
    try:
        try:
            client.mount(root.encode(), fs.encode())
        except cephfs.ObjectNotFound:
            # The monitors hide a file system from a key that is not for it.
            return "refused"
        descriptor = client.open(path, "r" if text is None else "w+", 0o644)
        if text is not None:
            client.write(descriptor, text.encode(), 0)
            client.fsync(descriptor, 0)
        return str(client.read(descriptor, 0, 4096).decode())
    except cephfs.OSError as error:
        if abs(error.errno) not in (errno.EPERM, errno.EACCES):
            raise
        return "refused"
    finally:
        client.shutdown()


print(access(*sys.argv[1:]), end="")
