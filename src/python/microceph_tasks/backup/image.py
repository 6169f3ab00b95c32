"""Saves an image with a checksum of each block, and restores each block only to its true offset."""

import json
import struct
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import IO, Any

from ..runner import Request
from .image_parts import pieces_of_parts
from .stored import (
    DIGEST_BYTES,
    Gap,
    Stream,
    digest_of,
    gaps_from_original,
    new_checksums,
    report_loss,
    stored_bytes,
    stored_checksums,
    stored_stream,
)
from .streams import BLOCK_BYTES, SAMPLE_BYTES, Progress, sample_of, whole_output

ANCHOR_BYTES = 16
# A block's digest, the offset of its first byte that is not zero, and the bytes from there, by which it is searched.
RECORD = struct.Struct(f">{DIGEST_BYTES}sI{ANCHOR_BYTES}s")
ZEROS = bytes(BLOCK_BYTES)
ZERO_RECORD = RECORD.pack(digest_of(ZEROS), BLOCK_BYTES, b"")
SEARCH_BYTES = 64 * BLOCK_BYTES
MOST_CANDIDATES = 64
HOLE_BYTES = 64 * 1024
CHECKPOINT_SECONDS = 10
# Ceph takes 30 seconds to notice that a killed client no longer uses an image.
STALE_LOCK_SECONDS = 90

# An offset in the image, and the data that belongs there.
Piece = tuple[int, bytes]


def record_of(block: bytes) -> bytes:
    if block == ZEROS:
        return ZERO_RECORD
    data = block.lstrip(b"\0")
    return RECORD.pack(digest_of(block), len(block) - len(data), data[:ANCHOR_BYTES])


def export_image(request: Request) -> None:
    """Copies the output of `rbd export` to standard output, and writes its checksums and its sample to files."""
    beginning = bytearray()
    with new_checksums(request["checksum_file"]) as checksums, whole_output(request["from"]) as source:
        while block := source.read(BLOCK_BYTES):
            checksums.write(record_of(block))
            beginning += block[: SAMPLE_BYTES - len(beginning)]
            sys.stdout.buffer.write(block)
    with open(request["result_file"], "w") as file:
        json.dump(sample_of(bytes(beginning), request["path"]), file)


def pieces_between(stream: Stream, end: int, shift: int = 0) -> Iterator[Piece]:
    while stream.position < end:
        yield stream.position + shift, stream.read(min(BLOCK_BYTES, end - stream.position))


def find_block(window: bytearray, record: bytes, length: int) -> int | None:
    digest, lead, anchor = RECORD.unpack(record)
    if lead == length:
        # Distant zeros are probably another block's, and the data before them would be skipped.
        found = window.find(ZEROS[:length], 0, 3 * BLOCK_BYTES)
        return None if found < 0 else found
    found = lead - 1
    for _ in range(MOST_CANDIDATES):
        found = window.find(anchor[: length - lead], found + 1)
        if found < 0:
            break
        if digest_of(bytes(window[found - lead : found - lead + length])) == digest:
            return found - lead
    return None


def pieces_by_checksums(stream: Stream, stored: int, size: int, checksums: IO[bytes]) -> Iterator[Piece]:
    """Searches each block after the previous one. It cannot have moved further than the number of lost bytes."""
    window = bytearray()
    for offset in range(0, size, BLOCK_BYTES):
        record, length = checksums.read(RECORD.size), min(BLOCK_BYTES, size - offset)
        begin = max(stream.position - len(window), offset - (size - stored))
        del window[: max(0, len(window) - (stream.position - begin))]
        stream.skip_to(max(begin, stream.position))
        window += stream.read(max(0, min(offset + length, begin + SEARCH_BYTES, stored) - stream.position))
        if record == ZERO_RECORD:
            yield offset, ZEROS
        found = find_block(window, record, length)
        if found is not None:
            if record != ZERO_RECORD:
                yield offset, bytes(window[found : found + length])
            del window[: found + length]


def pieces_by_gaps(stream: Stream, stored: int, size: int, gaps: list[Gap]) -> Iterator[Piece]:
    """Only the gaps' total length is known, so the data between two gaps has an offset only if one chunk is lost."""
    lost = [chunk for gap in gaps for chunk in gap.chunks]
    yield from pieces_between(stream, gaps[0].position)
    if len(set(lost)) == 1:
        shift = 0
        for gap, following in zip(gaps, gaps[1:], strict=False):
            shift += len(gap.chunks) * (size - stored) // len(lost)
            yield from pieces_between(stream, following.position, shift)
    stream.skip_to(gaps[-1].position)
    yield from pieces_between(stream, stored, size - stored)


def pieces_of_file(request: Request, stored: int, offset: int) -> Iterator[Piece]:
    """The intact data of the layout `single`. A repaired file is read from its beginning."""
    size = request["bytes"]
    if stored == size:
        with stored_stream(request, offset) as stream:
            yield from pieces_between(stream, size)
        return
    checksums = stored_checksums(request)
    gaps = None if checksums else gaps_from_original(request)
    with stored_stream(request) as stream:
        if checksums:
            yield from pieces_by_checksums(stream, stored, size, checksums)
        elif gaps:
            yield from pieces_by_gaps(stream, stored, size, gaps)
        else:
            raise OSError(
                f"a repair has removed {size - stored} bytes at unknown offsets, so the rest would be displaced. "
                "Choose another backup with --backup, or salvage the remains with "
                f"`restic dump {request['snapshot']} {request['root']}`"
            )


def stored_pieces(request: Request, done: int) -> Iterator[Piece]:
    """The intact data from the offset `done`, in order. The loss is reported at the end."""
    size, stored = request["bytes"], stored_bytes(request)
    lost, end = [], done if stored == size else 0
    is_parts = request["layout"] == "parts"
    for offset, data in pieces_of_parts(request, end) if is_parts else pieces_of_file(request, stored, end):
        if offset > end:
            lost.append((end, offset))
        end = offset + len(data)
        if end > done:
            yield offset, data
    if stored == size and (lost or end < size):
        raise EOFError("restic returned less data than the backup has")
    report_loss(request, (f"bytes {begin} to {stop - 1}" for begin, stop in [*lost, (end, size)] if begin < stop))


def write_sparsely(image: Any, offset: int, data: bytes) -> None:
    begin = 0
    for at in range(0, len(data) + HOLE_BYTES, HOLE_BYTES):
        if ZEROS.startswith(data[at : at + HOLE_BYTES]):
            if begin < min(at, len(data)):
                image.write(data[begin:at], offset + begin)
            begin = at + HOLE_BYTES


def fill(image: Any, request: Request) -> None:
    """The image's metadata holds the offset up to which Ceph has stored everything."""
    key, size = request["progress_key"], request["bytes"]
    recorded = dict(image.metadata_list()).get(key)
    if recorded is None:
        # An earlier version may have left data in the image.
        image.resize(0)
        image.resize(size)
    done = int(recorded or 0)

    def store(offset: int) -> float:
        image.flush()
        image.metadata_set(key, str(offset))
        return time.monotonic()

    progress, stored_at = Progress(), store(done)
    pieces = stored_pieces(request, done)
    while True:
        try:
            piece = next(pieces, None)
        except Exception:
            # After a failed write, in contrast, earlier writes may have failed too.
            store(done)
            raise
        if piece is None:
            break
        write_sparsely(image, *piece)
        done = piece[0] + len(piece[1])
        progress.add(done - progress.done)
        if time.monotonic() - stored_at >= CHECKPOINT_SECONDS:
            stored_at = store(done)
    store(size)


def import_image(request: Request) -> None:
    """Creates the image, or continues to fill it."""
    # The other tasks do not need to load Ceph's libraries.
    import rados
    import rbd

    with (
        rados.Rados(conffile=request["conf"], conf={"keyring": request["keyring"]}) as cluster,
        cluster.open_ioctx(request["pool"]) as ioctx,
    ):
        ioctx.set_namespace(request["namespace"])
        if request["name"] not in rbd.RBD().list(ioctx):
            rbd.RBD().create(ioctx, request["name"], 0)
        with rbd.Image(ioctx, request["name"]) as image:
            deadline = time.monotonic() + STALE_LOCK_SECONDS
            while image.features() & rbd.RBD_FEATURE_EXCLUSIVE_LOCK:
                try:
                    image.lock_acquire(rbd.RBD_LOCK_MODE_EXCLUSIVE)
                    break
                except rbd.Error as error:
                    if time.monotonic() > deadline:
                        raise OSError(f"another member is restoring the same image ({error})") from None
                    time.sleep(2)
            fill(image, request)
            # The metadata comes last, because it can limit the speed of writes.
            for key, value in request["metadata"].items():
                # Ceph refuses an option that its release does not have.
                with suppress(rbd.InvalidArgument):
                    image.metadata_set(key, value)
