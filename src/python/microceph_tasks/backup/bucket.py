"""Turns an S3 bucket into a tar archive and back.

The checksums of a bucket are one line of JSON for each object, with its key and the digest of its header and data.
"""

import hashlib
import itertools
import json
import sys
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from typing import NamedTuple

from ..runner import Request
from .archive import END, Member, all_members, header_of, padded, read_member, whole_members
from .bucket_rules import read_rules
from .s3 import Bucket, ObjectFailed
from .stored import (
    DIGEST_BYTES,
    DigestSet,
    Stream,
    gaps_from_original,
    new_checksums,
    report_loss,
    stored_bytes,
    stored_checksums,
    stored_stream,
)
from .streams import SAMPLE_BYTES, Progress, report, sample_of

KEPT_HEADERS = (
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
    "x-amz-meta-",
    "x-amz-website-redirect-location",
)
# Objects up to this size are held in memory, so that several can be transferred at the same time.
SMALL_BYTES = 1024 * 1024
PARALLEL_REQUESTS = 8
PART_BYTES = 64 * 1024 * 1024
MOST_PARTS = 10_000
CHECKPOINT_SECONDS = 10


class Fetched(NamedTuple):
    etag: str
    mtime: int
    size: int
    # The member's header and data.
    blocks: Iterator[bytes]


def fetched_member(bucket: Bucket, key: str) -> Fetched | None:
    """None if the object was deleted after it had been listed."""
    first = bucket.send("GET", key, tolerated=(404,))
    if first.status == 404:
        if b"NoSuchKey" not in first.body:
            raise OSError("the bucket was removed during its backup")
        if bucket.send("HEAD", key, tolerated=(404,)).status == 200:
            raise ObjectFailed(f"the S3 gateway knows the object {key}, but cannot find its data", first.status)
        return None
    kept = {name: value for name, value in first.headers.items() if name.startswith(KEPT_HEADERS)}
    mtime = int(parsedate_to_datetime(first.headers["last-modified"]).timestamp())
    size = int(first.headers["content-length"])
    blocks = itertools.chain([header_of(key, kept, size, mtime)], bucket.ranges(key, first))
    return Fetched(first.headers.get("etag", "").strip('"'), mtime, size, blocks)


def member_blocks(bucket: Bucket, key: str) -> Iterator[bytes]:
    if fetched := fetched_member(bucket, key):
        yield from fetched.blocks


def bucket_members(bucket: Bucket) -> Iterator[tuple[str, Iterable[bytes]]]:
    """The members are in the order of their keys, so that restic finds the unchanged parts again."""

    def fetched(key: str) -> tuple[str, Iterable[bytes]]:
        return key, list(member_blocks(bucket, key))

    pending: deque[Future[tuple[str, Iterable[bytes]]]] = deque()
    # The pool is not shut down, because a failure would then wait for each queued request to time out.
    pool = ThreadPoolExecutor(PARALLEL_REQUESTS)
    for key, size, *_ in bucket.objects():
        is_small = size <= SMALL_BYTES
        while len(pending) > (2 * PARALLEL_REQUESTS if is_small else 0):
            yield pending.popleft().result()
        if is_small:
            pending.append(pool.submit(fetched, key))
        else:
            yield key, member_blocks(bucket, key)
    yield from (one.result() for one in pending)


def export_bucket(request: Request) -> None:
    """Writes the archive to standard output, and its checksums, its sample and the bucket's rules to files."""
    bucket, beginning = Bucket(request), bytearray()
    rules = read_rules(bucket)

    def write(block: bytes) -> None:
        beginning.extend(block[: SAMPLE_BYTES - len(beginning)])
        sys.stdout.buffer.write(block)

    with new_checksums(request["checksum_file"]) as checksums:
        for key, blocks in bucket_members(bucket):
            digest, length = hashlib.sha256(), 0
            for block in blocks:
                write(block)
                digest.update(block)
                length += len(block)
            if length > 0:
                write(bytes(padded(length) - length))
                checksums.write(f"{json.dumps([key, digest.digest()[:DIGEST_BYTES].hex()])}\n".encode())
    write(END)
    sys.stdout.buffer.flush()
    with open(request["result_file"], "w") as file:
        json.dump({"sample": sample_of(bytes(beginning), request["path"]), **rules}, file)


def put_new(bucket: Bucket, member: Member, data: bytes) -> None:
    """An object that exists is kept: either an interrupted restore or a client has written it."""
    conditional = {**member.headers, "content-length": str(len(data)), "if-none-match": "*"}
    bucket.send("PUT", member.key, headers=conditional, body=data, tolerated=(412,))


def put_new_in_parts(bucket: Bucket, member: Member, parts: Iterable[bytes], is_intact: Callable[[], bool]) -> None:
    key = member.key

    def exists() -> bool:
        return bucket.send("HEAD", key, tolerated=(404,)).status == 200

    if exists():
        return
    upload = {"uploadId": bucket.call("POST", key, {"uploads": ""}, member.headers).findtext("{*}UploadId", "")}
    is_complete = False
    try:
        listing = ""
        for number, part in enumerate(parts, 1):
            answer = bucket.send("PUT", key, {**upload, "partNumber": str(number)}, body=part)
            listing += f"<Part><PartNumber>{number}</PartNumber><ETag>{answer.headers['etag']}</ETag></Part>"
        if is_intact() and not exists():
            body = f"<CompleteMultipartUpload>{listing}</CompleteMultipartUpload>"
            bucket.call("POST", key, upload, body=body.encode())
            is_complete = True
    finally:
        if not is_complete:
            bucket.send("DELETE", key, upload, tolerated=(204, 404))


class Importer:
    """Uploads members of the archive. With `expected`, it uploads only the members that have one of these digests."""

    def __init__(self, request: Request, expected: DigestSet | None = None) -> None:
        self._request, self._expected = request, expected
        self._bucket = Bucket(request)
        self._pool = ThreadPoolExecutor(PARALLEL_REQUESTS)
        self._pending: deque[Future[None]] = deque()
        self._progress = Progress()
        self._checkpoint_at = time.monotonic()
        self.intact = DigestSet()

    def put(self, member: Member, stream: Stream) -> None:
        digest = hashlib.sha256(member.header)

        def read_parts() -> Iterator[bytes]:
            part_bytes = max(PART_BYTES, -(-member.size // MOST_PARTS))
            for offset in range(0, member.size, part_bytes):
                part = stream.read(min(part_bytes, member.size - offset))
                if self._expected is not None:
                    digest.update(part)
                self._progress.add(stream.position - self._progress.done)
                yield part

        def is_intact() -> bool:
            if self._expected is None:
                return True
            found = digest.digest()[:DIGEST_BYTES]
            self.intact.add(found)
            return found in self._expected

        if self._request["key"] is not None:
            member = member._replace(key=self._request["new_key"])
        parts = read_parts()
        if member.size > PART_BYTES:
            put_new_in_parts(self._bucket, member, parts, is_intact)
            # An object that already exists has to be verified too, or it would be reported as lost.
            if self._expected is not None:
                deque(parts, maxlen=0)
                is_intact()
            return
        data = b"".join(parts)
        if is_intact():
            self._pending.append(self._pool.submit(put_new, self._bucket, member, data))
            self.wait(2 * PARALLEL_REQUESTS if member.size <= SMALL_BYTES else 0)

    def checkpoint_if_due(self, offset: int, next_size: int) -> None:
        """Reports an offset from which a later run can continue. An interruption is most likely in a large object."""
        if next_size > PART_BYTES or time.monotonic() - self._checkpoint_at >= CHECKPOINT_SECONDS:
            self.wait()
            report("checkpoint", offset=offset)
            self._checkpoint_at = time.monotonic()

    def wait(self, remaining: int = 0) -> None:
        while len(self._pending) > remaining:
            self._pending.popleft().result()


def import_intact(request: Request) -> None:
    importer = Importer(request)
    with stored_stream(request, request["offset"]) as stream:
        for member in all_members(stream, request["bytes"]):
            importer.checkpoint_if_due(stream.position - len(member.header), member.size)
            importer.put(member, stream)
    importer.wait()


def import_one(request: Request) -> bool:
    with stored_stream(request) as stream:
        for member in all_members(stream, request["bytes"]):
            if member.key == request["key"]:
                importer = Importer(request)
                importer.put(member, stream)
                importer.wait()
            if member.key >= request["key"]:
                return member.key == request["key"]
    return False


def import_damaged(request: Request, stored: int) -> None:
    """Reads the archive twice: first to find the members that are whole, and then to upload them."""
    checksums, wanted = stored_checksums(request), request["key"]
    gaps = None if checksums else gaps_from_original(request)

    def listed() -> Iterator[tuple[str, bytes]]:
        if checksums:
            checksums.seek(0)
            yield from ((key, bytes.fromhex(digest)) for key, digest in map(json.loads, checksums))

    with stored_stream(request) as stream:
        offsets = whole_members(stream, stored, [gap.position for gap in gaps or []])
    # restic tends to cut chunks within headers, so an unknown gap can join one object's key to another's data.
    is_exact = bool(checksums or gaps)
    importer = Importer(request, DigestSet(digest for _, digest in listed()) if checksums else None)
    breaks, end, previous, is_found = [], 0, "the beginning", False
    with stored_stream(request) as stream:
        for offset in offsets:
            stream.skip_to(offset)
            member = read_member(stream)
            if offset != end or any(gap.position == offset for gap in gaps or []):
                breaks.append(f"the objects between {previous} and {member.key}")
            end, previous = offset + member.length, member.key
            if wanted in (None, member.key):
                is_found = True
                importer.put(member if is_exact else member._replace(key=f"unverified/{member.key}"), stream)
    importer.wait()
    if end != stored - len(END) or any(gap.position >= end for gap in gaps or []):
        breaks.append(f"any objects after {previous}")
    if checksums:
        lost = [key for key, digest in listed() if wanted in (None, key) and digest not in importer.intact]
    else:
        lost = breaks if wanted is None else []
    if wanted is not None and (lost or not is_found):
        raise FileNotFoundError(f"the repaired backup has no intact copy of {wanted}; choose another with --backup")
    report_loss(request, lost, is_exact=is_exact)


def missing_object(key: str) -> FileNotFoundError:
    return FileNotFoundError(
        f"the backup does not contain {key} as an object. --path takes one object's whole key; "
        "for several objects, restore the whole bucket with --as"
    )


def import_bucket(request: Request) -> None:
    """Restores all objects, or the one with the request's `key` under its `new_key`."""
    stored = stored_bytes(request)
    if stored != request["bytes"]:
        import_damaged(request, stored)
    elif request["key"] is None:
        import_intact(request)
    elif not import_one(request):
        raise missing_object(request["key"])
