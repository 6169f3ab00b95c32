"""The tar archive of a bucket. An object's key and headers are its member's extended attributes."""

import io
import tarfile
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from .s3 import Headers
from .stored import Stream
from .streams import BLOCK_BYTES

ATTRIBUTE = "SCHILY.xattr.user.s3."
END = bytes(2 * tarfile.BLOCKSIZE)
# Every member begins with this name, because every member has extended attributes.
MEMBER_MARK = b"././@PaxHeader\0"
LONGEST_HEADER = 256 * 1024


class Member(NamedTuple):
    key: str
    headers: Headers
    size: int
    # The bytes that precede the object's data in the archive.
    header: bytes

    @property
    def length(self) -> int:
        return len(self.header) + padded(self.size)


def padded(size: int) -> int:
    return size + -size % tarfile.BLOCKSIZE


def header_of(key: str, headers: Headers, size: int, mtime: int) -> bytes:
    member = tarfile.TarInfo(key.rstrip("/") or "_")
    member.size, member.mtime = size, mtime
    if key.endswith("/") and size == 0:
        member.type, member.mode = tarfile.DIRTYPE, 0o755
    member.pax_headers = {
        f"{ATTRIBUTE}key": key,
        **{ATTRIBUTE + n: headers[n].encode("latin-1").decode(errors="surrogateescape") for n in sorted(headers)},
    }
    return member.tobuf(tarfile.PAX_FORMAT, "utf-8")


def read_member(source: Stream | io.BytesIO) -> Member:
    """Reads a member's header. Unlike tarfile, it never takes an invalid header for the end of the archive."""
    header = source.read(tarfile.BLOCKSIZE)
    attributes = tarfile.TarInfo.frombuf(header, "utf-8", "surrogateescape")
    header += source.read(min(padded(attributes.size), LONGEST_HEADER) + tarfile.BLOCKSIZE)
    with tarfile.open(fileobj=io.BytesIO(header), mode="r:", encoding="utf-8") as archive:
        info = archive.next()
    if info is None or f"{ATTRIBUTE}key" not in info.pax_headers:
        raise tarfile.ReadError("a member of the archive has no key")
    fields = {n.removeprefix(ATTRIBUTE): v for n, v in info.pax_headers.items() if n.startswith(ATTRIBUTE)}
    key = fields.pop("key")
    headers = {n: v.encode(errors="surrogateescape").decode("latin-1") for n, v in fields.items()}
    return Member(key, headers, info.size, header)


def all_members(stream: Stream, size: int) -> Iterator[Member]:
    """The members of an intact archive. The caller may read each member's data from the stream."""
    while stream.position < size - len(END):
        offset, member = stream.position, read_member(stream)
        yield member
        stream.skip_to(offset + member.length)


def found_members(stream: Stream, size: int) -> Iterator[tuple[int, Member]]:
    """Everything that looks like a member's header, at any offset."""
    window = b""
    while stream.position < size:
        window += stream.read(min(8 * BLOCK_BYTES, size - stream.position))
        searched = len(window) if stream.position == size else len(window) - LONGEST_HEADER
        source, at = io.BytesIO(window), -1
        while 0 <= (at := window.find(MEMBER_MARK, at + 1)) < searched:
            source.seek(at)
            try:
                yield stream.position - len(window) + at, read_member(source)
            except (tarfile.TarError, ValueError):
                continue
        window = window[searched:]


def whole_members(stream: Stream, size: int, gaps: list[int]) -> Sequence[int]:
    """The offsets of the members that end where the next one begins, and contain no known gap."""
    begins, ends, whole = array("q"), array("q"), array("q")
    for offset, member in found_members(stream, size):
        begins.append(offset)
        ends.append(offset + member.length)
    covered = 0
    for begin, end in zip(begins, ends, strict=True):
        is_followed = end == size - len(END) or bisect_left(begins, end) < bisect_right(begins, end)
        # An object can itself be such an archive.
        if begin >= covered and is_followed and bisect_right(gaps, begin) == bisect_left(gaps, end):
            whole.append(begin)
            covered = end
    return whole
