"""NFS 4.0 through libnfs 5. That version of NFS has no server-side copy, holes or streams."""
import ctypes
import os
import stat
import uuid
from ctypes import POINTER, byref, c_char_p, c_uint32, c_uint64, c_void_p
from typing import Any

from client import Client

# libnfs 6 has another file name, and takes the arguments of nfs_pread and nfs_pwrite in another order.
libnfs = ctypes.CDLL("libnfs.so.14")
USER_ID = 1000


class DirectoryEntry(ctypes.Structure):
    """The first fields of struct nfsdirent."""

    _fields_ = [
        ("next", c_void_p),
        ("name", c_char_p),
        ("inode", c_uint64),
        ("type", c_uint32),
        ("mode", c_uint32),
        ("size", c_uint64),
    ]


libnfs.nfs_init_context.restype = c_void_p
libnfs.nfs_get_error.restype = c_char_p
libnfs.nfs_readdir.restype = POINTER(DirectoryEntry)


class NfsClient:
    def __init__(self, server: str, share: str, port: int) -> None:
        self.context = c_void_p(libnfs.nfs_init_context())
        # libnfs 5 takes the port only from a URL.
        libnfs.nfs_parse_url_dir(self.context, f"nfs://{server}/{share}?version=4&nfsport={port}".encode())
        libnfs.nfs4_set_client_name(self.context, str(uuid.uuid4()).encode())
        libnfs.nfs_set_uid(self.context, USER_ID)
        libnfs.nfs_set_gid(self.context, USER_ID)
        libnfs.nfs_set_dircache(self.context, 0)
        self._call("mount", server, f"/{share}")

    def _call(self, function: str, *args: Any) -> int:
        encoded = [one.encode() if isinstance(one, str) else one for one in args]
        result = getattr(libnfs, f"nfs_{function}")(self.context, *encoded)
        if result < 0:
            raise OSError(-result, (libnfs.nfs_get_error(self.context) or b"").decode(errors="replace"))
        return result

    def open(self, path: str, writable: bool) -> c_void_p:
        handle = c_void_p()
        try:
            self._call("open", path, os.O_RDWR if writable else os.O_RDONLY, byref(handle))
        except FileNotFoundError:
            if not writable:
                raise
            # With O_CREAT, libnfs refuses an existing file.
            self._call("open2", path, os.O_RDWR | os.O_CREAT, 0o644, byref(handle))
        return handle

    def close(self, handle: c_void_p) -> None:
        self._call("close", handle)

    def size(self, handle: c_void_p) -> int:
        # struct nfs_stat_64 has 17 fields, and nfs_size is the eighth.
        fields = (c_uint64 * 17)()
        self._call("fstat64", handle, fields)
        return fields[7]

    def read(self, handle: c_void_p, offset: int, length: int) -> bytes:
        buffer = ctypes.create_string_buffer(length)
        return ctypes.string_at(buffer, self._call("pread", handle, c_uint64(offset), c_uint64(length), buffer))

    def write(self, handle: c_void_p, offset: int, data: bytes) -> int:
        return self._call("pwrite", handle, c_uint64(offset), c_uint64(len(data)), data)

    def truncate(self, handle: c_void_p, size: int) -> None:
        self._call("ftruncate", handle, c_uint64(size))

    def punch(self, handle: c_void_p, offset: int, length: int) -> None:
        raise NotImplementedError

    def copy(self, source: c_void_p, source_offset: int, target: c_void_p, offset: int, length: int) -> int:
        raise NotImplementedError

    def data_ranges(self, handle: c_void_p) -> list[tuple[int, int]]:
        return [(0, self.size(handle))]

    def mkdir(self, path: str) -> None:
        self._call("mkdir", path)

    def rmdir(self, path: str) -> None:
        self._call("rmdir", path)

    def unlink(self, path: str) -> None:
        self._call("unlink", path)

    def rename(self, path: str, to: str) -> None:
        self._call("rename", path, to)

    def entries(self, path: str) -> dict[str, int | None]:
        directory = c_void_p()
        self._call("opendir", path, byref(directory))
        found = {}
        while entry := libnfs.nfs_readdir(self.context, directory):
            one = entry.contents
            found[one.name.decode()] = None if stat.S_ISDIR(one.mode) else one.size
        libnfs.nfs_closedir(self.context, directory)
        return found

    def streams(self, path: str) -> dict[str, int]:
        return {}


def connect(place: dict[str, Any], number: int) -> Client:
    return NfsClient(place["server"], place["share"], place.get("port", 2049))
