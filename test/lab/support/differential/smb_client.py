"""SMB through Samba's own client library. Client 1 negotiates Apple's extensions, as a Mac does."""
import errno
import struct
from typing import Any

from client import Client
from samba import NTSTATUSError, credentials, ntstatus
from samba.dcerpc import security
from samba.samba3 import libsmb_samba_internal as libsmb
from samba.samba3 import param

ERRORS = {
    ntstatus.NT_STATUS_OBJECT_NAME_NOT_FOUND: errno.ENOENT,
    ntstatus.NT_STATUS_DIRECTORY_NOT_EMPTY: errno.ENOTEMPTY,
}
SHARE_ALL = libsmb.FILE_SHARE_READ | libsmb.FILE_SHARE_WRITE | libsmb.FILE_SHARE_DELETE
ALL_ENTRIES = libsmb.FILE_ATTRIBUTE_DIRECTORY | libsmb.FILE_ATTRIBUTE_HIDDEN | libsmb.FILE_ATTRIBUTE_SYSTEM
# The command "server query", which asks for the server's and the volume's capabilities.
APPLE_QUERY = struct.pack("<IIQQ", 1, 0, 3, 0)


def windows_path(path: str) -> str:
    return path.strip("/").replace("/", "\\")


class SmbClient:
    def __init__(self, place: dict[str, Any], is_mac: bool, multi_threaded: bool = False) -> None:
        settings = param.get_context()
        settings.load("/dev/null")
        if "port" in place:
            settings.set("client smb transports", f"tcp:{place['port']}")
        login = credentials.Credentials()
        login.guess(settings)
        login.set_username(place["user"])
        login.set_password(place["password"])
        login.set_kerberos_state(credentials.DONT_USE_KERBEROS)
        self.connection = libsmb.Conn(place["server"], place["share"], settings, login, multi_threaded=multi_threaded)
        self.connection.settimeout(120_000)
        if is_mac:
            contexts = [(libsmb.SMB2_CREATE_TAG_AAPL, APPLE_QUERY)]
            self.close(self._call("create_ex", "", ShareAccess=SHARE_ALL, CreateContexts=contexts)[0])

    def _call(self, method: str, *args: Any, **options: Any) -> Any:
        try:
            return getattr(self.connection, method)(*args, **options)
        except NTSTATUSError as error:
            status = error.args[0] & 0xFFFFFFFF
            if status in ERRORS:
                raise OSError(ERRORS[status], method) from error
            names = [name for name, value in vars(ntstatus).items() if value == status]
            raise OSError(f"{method}: {names[0] if names else hex(status)}") from error

    def _create(self, path: str, access: int, disposition: int = libsmb.FILE_OPEN) -> int:
        options = {"DesiredAccess": access, "ShareAccess": SHARE_ALL, "CreateDisposition": disposition}
        return self._call("create", windows_path(path), **options)

    def open(self, path: str, writable: bool) -> int:
        if writable:
            return self._create(path, security.SEC_GENERIC_READ | security.SEC_GENERIC_WRITE, libsmb.FILE_OPEN_IF)
        return self._create(path, security.SEC_GENERIC_READ)

    def close(self, handle: int) -> None:
        self._call("close", handle)

    def size(self, handle: int) -> int:
        return struct.unpack_from("<8xQ", self._call("qfileinfo", handle, libsmb.FSCC_FILE_STANDARD_INFORMATION))[0]

    def read(self, handle: int, offset: int, length: int) -> bytes:
        try:
            return self._call("read", handle, offset, length)
        except OSError as error:
            # The library reports the end of a file as an I/O error.
            if "UNEXPECTED_IO_ERROR" in str(error) and offset >= self.size(handle):
                return b""
            raise

    def write(self, handle: int, offset: int, data: bytes) -> int:
        return self._call("write", handle, data, offset)

    def truncate(self, handle: int, size: int) -> None:
        # The library's own truncate is for SMB1 only.
        level = libsmb.FSCC_FILE_END_OF_FILE_INFORMATION
        self._call("sfileinfo", handle, libsmb.SMB2_0_INFO_FILE, level, struct.pack("<Q", size))

    def punch(self, handle: int, offset: int, length: int) -> None:
        self._call("fsctl", handle, libsmb.FSCTL_SET_SPARSE, b"\1", 0)
        self._call("fsctl", handle, libsmb.FSCTL_SET_ZERO_DATA, struct.pack("<QQ", offset, offset + length), 0)

    def copy(self, source: int, source_offset: int, target: int, offset: int, length: int) -> int:
        return self._call("copy_chunk", source, target, length, source_offset, offset)

    def data_ranges(self, handle: int) -> list[tuple[int, int]]:
        whole = struct.pack("<QQ", 0, self.size(handle))
        reply = self._call("fsctl", handle, libsmb.FSCTL_QUERY_ALLOCATED_RANGES, whole, 65536)
        return list(struct.iter_unpack("<QQ", reply))

    def mkdir(self, path: str) -> None:
        self._call("mkdir", windows_path(path))

    def rmdir(self, path: str) -> None:
        self._call("rmdir", windows_path(path))

    def unlink(self, path: str) -> None:
        self._call("unlink", windows_path(path))

    def rename(self, path: str, to: str) -> None:
        self._call("rename", windows_path(path), windows_path(to), replace=True)

    def entries(self, path: str) -> dict[str, int | None]:
        found = self._call("list", windows_path(path), attribs=ALL_ENTRIES)
        sizes = {one["name"]: None if one["attrib"] & libsmb.FILE_ATTRIBUTE_DIRECTORY else one["size"] for one in found}
        # Beside NAME, the file ._NAME holds the resource fork, which is compared as a stream.
        return {name: size for name, size in sizes.items() if not (name.startswith("._") and name[2:] in sizes)}

    def streams(self, path: str) -> dict[str, int]:
        handle = self.open(path, writable=False)
        try:
            reply = self._call("qfileinfo", handle, libsmb.FSCC_FILE_STREAM_INFORMATION)
        finally:
            self.close(handle)
        found = {}
        # MS-FSCC, FileStreamInformation. A name has the form :NAME:$DATA, and the file's own data has an empty NAME.
        while reply:
            following, name_bytes, size = struct.unpack_from("<IIQ", reply)
            if name := reply[24 : 24 + name_bytes].decode("utf-16-le").split(":")[1]:
                found[name] = size
            reply = reply[following:] if following else b""
        return found


def connect(place: dict[str, Any], number: int) -> Client:
    return SmbClient(place, is_mac=number == 1)
