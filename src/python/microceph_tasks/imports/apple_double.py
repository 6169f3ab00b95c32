"""AppleDouble files (RFC 1740), in which other systems store a Mac's resource fork, Finder information and tags."""

from __future__ import annotations

import struct

MAGIC = 0x00051607
VERSION = 0x00020000
RESOURCE_FORK = 2
FINDER_INFO = 9
FINDER_INFO_BYTES = 32
HEADER = struct.Struct(">II16sH")
ENTRY = struct.Struct(">III")
# macOS appends a file's extended attributes to the Finder information: a signature and their number, and then the
# offset, the length and the name of each.
ATTRIBUTES = struct.Struct(">34x4s30xH")
ATTRIBUTE = struct.Struct(">II2xB")
TAGS_ATTRIBUTE = "com.apple.metadata:_kMDItemUserTags"

RESOURCE_STREAM = "AFP_Resource"
INFO_STREAM = "AFP_AfpInfo"
TAGS_STREAM = TAGS_ATTRIBUTE.replace(":", "\uf022")
# The stream of a Mac's SMB client: a signature, a version, a reserved field, "never backed up", and the information.
AFP_INFO = struct.Struct(">4sIII32s12x")


def streams_in(file: bytes) -> dict[str, bytes] | None:
    """The contents of an AppleDouble file as the streams that a Mac sees by SMB. None if it is not such a file."""
    try:
        magic, _, _, count = HEADER.unpack_from(file)
        entries = [ENTRY.unpack_from(file, HEADER.size + index * ENTRY.size) for index in range(count)]
    except struct.error:
        return None
    if magic != MAGIC:
        return None
    parts = {kind: file[offset : offset + length] for kind, offset, length in entries}
    info = parts.get(FINDER_INFO, b"")[:FINDER_INFO_BYTES]
    streams = {
        RESOURCE_STREAM: parts.get(RESOURCE_FORK, b""),
        INFO_STREAM: AFP_INFO.pack(b"AFP", 0x100, 0, 0x80000000, info) if any(info) else b"",
        TAGS_STREAM: tags_in(file, parts.get(FINDER_INFO, b"")),
    }
    return {name: data for name, data in streams.items() if data}


def tags_in(file: bytes, info: bytes) -> bytes:
    """`info` is the file's whole entry for the Finder information. The result is empty if there are no tags."""
    signature, count = ATTRIBUTES.unpack_from(info.ljust(ATTRIBUTES.size))
    position = ATTRIBUTES.size
    for _ in range(count if signature == b"ATTR" else 0):
        name_start = position + ATTRIBUTE.size
        if name_start > len(info):
            break
        offset, length, name_length = ATTRIBUTE.unpack_from(info, position)
        if info[name_start : name_start + name_length].rstrip(b"\0") == TAGS_ATTRIBUTE.encode():
            return file[offset : offset + length]
        position += (ATTRIBUTE.size + name_length + 3) // 4 * 4
    return b""


def file_with(resource_fork: bytes) -> bytes:
    """The file that Samba's module fruit would write for a resource fork."""
    start = HEADER.size + 2 * ENTRY.size
    return b"".join(
        [
            HEADER.pack(MAGIC, VERSION, b"Netatalk".ljust(16), 2),
            ENTRY.pack(FINDER_INFO, start, FINDER_INFO_BYTES),
            ENTRY.pack(RESOURCE_FORK, start + FINDER_INFO_BYTES, len(resource_fork)),
            bytes(FINDER_INFO_BYTES),
            resource_fork,
        ]
    )
