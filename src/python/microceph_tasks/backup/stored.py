"""Reads what a restic snapshot holds of one source, and reports what a repair of the repository has removed from it.

`restic repair snapshots` leaves the lost chunks out of a file, so that everything after them moves forward.
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import IO, Any, NamedTuple

from ..runner import ProgramFailed, Request
from .streams import BLOCK_BYTES, IS_SNAP, finish, report, start, whole_output

DIGEST_BYTES = 16
SHOWN_LOSSES = 10

Node = dict[str, Any]


def digest_of(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()[:DIGEST_BYTES]


class DigestSet:
    """A set that needs hardly more memory than its digests."""

    def __init__(self, digests: Iterable[bytes] = ()) -> None:
        self._groups = [bytearray() for _ in range(1 << 16)]
        for digest in digests:
            self.add(digest)

    def add(self, digest: bytes) -> None:
        self._groups[digest[0] << 8 | digest[1]] += digest

    def __contains__(self, digest: bytes) -> bool:
        return digest in self._groups[digest[0] << 8 | digest[1]]


def nodes(request: Request, snapshot: str, *arguments: str) -> Iterator[Node]:
    with whole_output([*request["restic"], "ls", snapshot, *arguments]) as output:
        yield from (node for node in map(json.loads, output) if "path" in node)


def listed_name(name: str) -> str:
    """restic lists each byte that is not valid UTF-8 as a replacement character."""
    return re.sub("[\udc80-\udcff]", "\ufffd", name)


def stored_bytes(request: Request) -> int:
    """The size of all files in the snapshot. It is below the catalog's figure if a repair has removed data."""
    return sum(node.get("size", 0) for node in nodes(request, request["snapshot"]))


class Stream:
    """A file of a snapshot, which is read forwards."""

    def __init__(self, source: IO[bytes]) -> None:
        self._source = source
        self.position = 0

    def read(self, count: int) -> bytes:
        data = self._source.read(count)
        if len(data) < count:
            raise EOFError("restic returned less data than the backup has")
        self.position += count
        return data

    def skip_to(self, position: int) -> None:
        if self._source.seekable():
            self.position = self._source.seek(position)
        while self.position < position:
            self.read(min(BLOCK_BYTES, position - self.position))

    # tarfile reads a stream through these two methods.
    seek = skip_to

    def tell(self) -> int:
        return self.position


@contextmanager
def mounted_source(request: Request) -> Iterator[str | None]:
    """The path of the snapshot's source in a private mount of the repository; None if this host cannot mount it."""
    # restic mounts through the program fusermount, which a snap may not run.
    if IS_SNAP:
        yield None
        return
    directory = tempfile.mkdtemp()
    mount = ["unshare", "--mount", "--propagation", "private", *request["restic"], "mount", directory]
    process = start(mount, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    ids = f"/proc/{process.pid}/root{os.path.realpath(directory)}/ids"
    try:
        while process.poll() is None and not os.path.isdir(ids):
            time.sleep(0.05)
        yield f"{ids}/{request['snapshot']}{request['root']}" if process.poll() is None else None
    finally:
        process.kill()
        process.wait()


@contextmanager
def stored_stream(request: Request, offset: int = 0) -> Iterator[Stream]:
    """The one file of the snapshot, from an offset. `restic dump` is faster than a mount, but cannot skip data."""
    if offset > 0:
        with mounted_source(request) as path:
            if path is not None:
                with open(path, "rb", buffering=BLOCK_BYTES) as file:
                    stream = Stream(file)
                    stream.skip_to(offset)
                    yield stream
                return
    process = start([*request["restic"], "dump", request["snapshot"], request["root"]], stdout=subprocess.PIPE)
    assert process.stdout is not None
    stream = Stream(process.stdout)
    try:
        stream.skip_to(offset)
        yield stream
    except EOFError:
        finish(process)
        raise
    finally:
        process.kill()


@contextmanager
def new_checksums(path: str) -> Iterator[IO[bytes]]:
    """A file of checksums ends with its own digest, because a repair can damage it too."""
    with open(path, "w+b") as file:
        yield file
        file.write(file_digest(file, file.tell()))


def file_digest(file: IO[bytes], size: int) -> bytes:
    whole = hashlib.sha256()
    file.seek(0)
    for offset in range(0, size, BLOCK_BYTES):
        whole.update(file.read(min(BLOCK_BYTES, size - offset)))
    return whole.digest()[:DIGEST_BYTES]


def stored_checksums(request: Request) -> IO[bytes] | None:
    """The checksums that the backup stored beside the source; None if it has none that are intact."""
    for snapshot in request["checksums"]:
        file = tempfile.TemporaryFile()  # noqa: SIM115
        try:
            with whole_output([*request["restic"], "dump", snapshot, "/checksums"]) as output:
                shutil.copyfileobj(output, file)
        except ProgramFailed:
            continue
        size = file.tell() - DIGEST_BYTES
        if size >= 0 and file_digest(file, size) == file.read():
            file.truncate(size)
            file.seek(0)
            return file
    return None


class Gap(NamedTuple):
    """Chunks that a repair has removed, and the position in the repaired file at which they are missing."""

    position: int
    chunks: list[str]


def gaps_from_original(request: Request) -> list[Gap] | None:
    """Compares the snapshot's one file with that of the original snapshot; None if the original is gone."""

    def output(*arguments: str) -> bytes:
        with whole_output([*request["restic"], *arguments]) as printed:
            return printed.read()

    def chunks_of(snapshot: str) -> list[str]:
        return json.loads(output("cat", "tree", f"{snapshot}:/"))["nodes"][0]["content"]

    if request["original"] is None:
        return None
    lengths = dict.fromkeys(chunks_of(request["snapshot"]), 0)
    for index in output("list", "index").decode().split():
        for pack in json.loads(output("cat", "index", index))["packs"]:
            for blob in pack["blobs"]:
                if blob["id"] in lengths:
                    # Encryption adds 32 bytes to a chunk.
                    lengths[blob["id"]] = blob.get("uncompressed_length") or blob["length"] - 32
    if 0 in lengths.values():
        raise OSError("the repaired snapshot lacks further data; run `restic repair snapshots` again")
    gaps: list[Gap] = []
    position = 0
    for chunk in chunks_of(request["original"]):
        if chunk in lengths:
            position += lengths[chunk]
        elif gaps and gaps[-1].position == position:
            gaps[-1].chunks.append(chunk)
        else:
            gaps.append(Gap(position, [chunk]))
    return gaps


def report_loss(request: Request, items: Iterable[str], *, is_exact: bool = True) -> None:
    """Writes everything that is lost to a file, and reports the beginning of that list."""
    first: list[str] = []
    count = 0
    with open(request["loss_file"], "w", errors="backslashreplace") as file:
        for item in items:
            print(item, file=file)
            count += 1
            if count <= SHOWN_LOSSES:
                first.append(item[:200])
    if count > 0 or not is_exact:
        report("loss", count=count, first=first, is_exact=is_exact)
