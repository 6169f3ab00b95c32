"""Turns an S3 bucket into a tar archive and back. An object's key and headers are its member's extended attributes."""

import hashlib
import hmac
import http.client
import json
import ssl
import sys
import tarfile
import threading
import time
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from typing import IO
from urllib.parse import quote, unquote_plus, urlsplit
from xml.etree import ElementTree

from backup_streams import BLOCK_BYTES, SAMPLE_BYTES, Progress, Request, sample_of, whole_output

ATTRIBUTE = "SCHILY.xattr.user.s3."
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

Headers = dict[str, str]


class Bucket:
    """One bucket, with one connection for each thread. Requests are signed with AWS Signature Version 4."""

    def __init__(self, request: Request) -> None:
        self.request = request
        self.local = threading.local()
        failures = []
        for endpoint in request["endpoints"]:
            self.endpoint = urlsplit(endpoint)
            try:
                self.call("GET", query={"list-type": "2", "max-keys": "1"})
                return
            except (OSError, http.client.HTTPException) as error:
                self.local = threading.local()
                failures.append(f"{endpoint}: {error}")
        raise OSError(f"no S3 gateway serves the bucket ({'; '.join(failures)})")

    def connection(self) -> http.client.HTTPConnection:
        # The gateway closes idle connections.
        if time.monotonic() - getattr(self.local, "used_at", float("-inf")) > 10:
            if self.endpoint.scheme == "https":
                # A gateway's certificate names a host, not the member's address.
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname = False
                context.verify_mode = ssl.CERT_NONE
                self.local.connection = http.client.HTTPSConnection(self.endpoint.netloc, timeout=300, context=context)
            else:
                self.local.connection = http.client.HTTPConnection(self.endpoint.netloc, timeout=300)
        self.local.used_at = time.monotonic()
        return self.local.connection

    def signed(self, method: str, path: str, query: str, headers: Headers) -> Headers:
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/default/s3/aws4_request"
        payload = "UNSIGNED-PAYLOAD"
        headers = {**headers, "host": self.endpoint.netloc, "x-amz-date": now, "x-amz-content-sha256": payload}
        names = sorted(headers)
        # Only ASCII white space is collapsed, so the values are treated as bytes.
        lines = b"".join(b"%s:%s\n" % (n.encode(), b" ".join(headers[n].encode("latin-1").split())) for n in names)
        canonical = f"{method}\n{path}\n{query}\n".encode() + lines + f"\n{';'.join(names)}\n{payload}".encode()
        key = f"AWS4{self.request['secret_key']}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical).hexdigest()}"]:
            key = hmac.digest(key, part.encode(), "sha256")
        fields = f"Credential={self.request['access_key']}/{scope}, SignedHeaders={';'.join(names)}"
        return {**headers, "authorization": f"AWS4-HMAC-SHA256 {fields}, Signature={key.hex()}"}

    def open(
        self,
        method: str,
        key: str | None = None,
        query: Headers | None = None,
        headers: Headers | None = None,
        body: bytes | Iterable[bytes] | None = None,
        tolerated: int = 0,
    ) -> http.client.HTTPResponse:
        path = "/" + quote(self.request["bucket"], safe="") + ("" if key is None else f"/{quote(key)}")
        text = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted((query or {}).items()))
        connection = self.connection()
        signed = self.signed(method, path, text, headers or {})
        connection.request(method, f"{path}?{text}" if text else path, body, signed)
        response = connection.getresponse()
        if response.status not in (200, tolerated):
            raise OSError(f"{method} {key or 'bucket'}: HTTP {response.status} {response.read(300).decode('latin-1')}")
        return response

    def call(
        self,
        method: str,
        key: str | None = None,
        query: Headers | None = None,
        headers: Headers | None = None,
        body: bytes | None = None,
    ) -> ElementTree.Element:
        answer = ElementTree.fromstring(self.open(method, key, query, headers, body).read())
        # The completion of a multipart upload can fail after it has sent the status 200.
        if answer.tag.endswith("Error"):
            raise OSError(f"{method} {key}: {answer.findtext('{*}Code')}")
        return answer

    def objects(self) -> Iterator[tuple[str, int]]:
        query = {"list-type": "2", "encoding-type": "url"}
        while True:
            page = self.call("GET", query=query)
            items = page.findall("{*}Contents")
            for item in items:
                query["start-after"] = unquote_plus(item.findtext("{*}Key", ""), errors="strict")
                yield query["start-after"], int(item.findtext("{*}Size", "0"))
            if page.findtext("{*}IsTruncated") != "true":
                return
            if not items:
                raise OSError("the gateway returned an empty page of a truncated listing")


def blocks(source: IO[bytes] | http.client.HTTPResponse, size: int) -> Iterator[bytes]:
    while size > 0:
        block = source.read(min(size, BLOCK_BYTES))
        if not block:
            raise EOFError("the gateway returned fewer bytes than the size of an object")
        size -= len(block)
        yield block


def member_blocks(bucket: Bucket, key: str) -> Iterator[bytes]:
    """An object as a member of an archive; nothing if the object was deleted after it had been listed."""
    response = bucket.open("GET", key, tolerated=404)
    if response.status == 404:
        if b"NoSuchKey" not in response.read():
            raise OSError("the bucket was removed during its backup")
        return
    member = tarfile.TarInfo(key.rstrip("/") or "_")
    member.size = int(response.headers["content-length"])
    member.mtime = int(parsedate_to_datetime(response.headers["last-modified"]).timestamp())
    if key.endswith("/") and member.size == 0:
        member.type, member.mode = tarfile.DIRTYPE, 0o755
    kept = {name.lower(): value for name, value in response.getheaders() if name.lower().startswith(KEPT_HEADERS)}
    member.pax_headers = {
        f"{ATTRIBUTE}key": key,
        **{ATTRIBUTE + name: kept[name].encode("latin-1").decode(errors="surrogateescape") for name in sorted(kept)},
    }
    yield member.tobuf(tarfile.PAX_FORMAT, "utf-8")
    yield from blocks(response, member.size)
    response.read()
    yield bytes(-member.size % tarfile.BLOCKSIZE)


def archive_blocks(bucket: Bucket) -> Iterator[bytes]:
    """The members are in the order of their keys, so that restic finds the unchanged parts again."""
    pending: deque[Future[bytes]] = deque()
    with ThreadPoolExecutor(PARALLEL_REQUESTS) as pool:
        for key, size in bucket.objects():
            is_small = size <= SMALL_BYTES
            while len(pending) > (2 * PARALLEL_REQUESTS if is_small else 0):
                yield pending.popleft().result()
            if is_small:
                pending.append(pool.submit(b"".join, member_blocks(bucket, key)))
            else:
                yield from member_blocks(bucket, key)
        yield from (one.result() for one in pending)
    yield bytes(2 * tarfile.BLOCKSIZE)


def export_bucket(request: Request) -> None:
    """Writes the archive to standard output, and its sample to a file."""
    beginning = bytearray()
    for block in archive_blocks(Bucket(request)):
        beginning += block[: SAMPLE_BYTES - len(beginning)]
        sys.stdout.buffer.write(block)
    sys.stdout.buffer.flush()
    with open(request["sample_file"], "w") as file:
        json.dump(sample_of(bytes(beginning), request["path"]), file)


def put_new(bucket: Bucket, key: str, headers: Headers, size: int, body: bytes | Iterable[bytes]) -> None:
    """An object that exists is kept: either an interrupted restore or a client has written it."""
    conditional = {**headers, "content-length": str(size), "if-none-match": "*"}
    bucket.open("PUT", key, headers=conditional, body=body, tolerated=412).read()


def put_new_in_parts(bucket: Bucket, key: str, headers: Headers, size: int, data: IO[bytes]) -> None:
    def exists() -> bool:
        response = bucket.open("HEAD", key, tolerated=404)
        response.read()
        return response.status == 200

    if exists():
        return
    upload = {"uploadId": bucket.call("POST", key, {"uploads": ""}, headers).findtext("{*}UploadId", "")}
    part_bytes = max(PART_BYTES, -(-size // MOST_PARTS))
    parts = []
    for number, offset in enumerate(range(0, size, part_bytes), 1):
        length = min(part_bytes, size - offset)
        query = {**upload, "partNumber": str(number)}
        response = bucket.open("PUT", key, query, {"content-length": str(length)}, blocks(data, length))
        response.read()
        parts.append(f"<Part><PartNumber>{number}</PartNumber><ETag>{response.headers['etag']}</ETag></Part>")
    if exists():
        bucket.open("DELETE", key, upload, tolerated=204).read()
    else:
        listing = f"<CompleteMultipartUpload>{''.join(parts)}</CompleteMultipartUpload>"
        bucket.call("POST", key, upload, body=listing.encode())


def import_bucket(request: Request) -> None:
    bucket = Bucket(request)
    progress = Progress()
    pending: deque[Future[None]] = deque()
    with ThreadPoolExecutor(PARALLEL_REQUESTS) as pool, whole_output(request["from"]) as source:
        archive = tarfile.open(fileobj=source, mode="r|", bufsize=64 * 1024, encoding="utf-8")
        while (member := archive.next()) is not None:
            # tarfile would remember every member.
            vars(archive)["members"].clear()
            fields = {n.removeprefix(ATTRIBUTE): v for n, v in member.pax_headers.items() if n.startswith(ATTRIBUTE)}
            key = fields.pop("key")
            headers = {n: v.encode(errors="surrogateescape").decode("latin-1") for n, v in fields.items()}
            data = archive.extractfile(member)
            if data is None or member.size <= SMALL_BYTES:
                body = b"" if data is None else b"".join(blocks(data, member.size))
                pending.append(pool.submit(put_new, bucket, key, headers, member.size, body))
            elif member.size <= PART_BYTES:
                put_new(bucket, key, headers, member.size, blocks(data, member.size))
            else:
                put_new_in_parts(bucket, key, headers, member.size, data)
            while len(pending) > 2 * PARALLEL_REQUESTS:
                pending.popleft().result()
            progress.add(member.size)
        for one in pending:
            one.result()
