"""A client for one bucket of the cluster's S3 gateways."""

import hashlib
import hmac
import http.client
import ssl
import threading
import time
from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple
from urllib.parse import quote, unquote_plus, urlsplit
from xml.etree import ElementTree

from ..runner import Request

# The pauses before the further attempts of a request. Together they outlast the restart of a gateway.
RETRY_SECONDS = (0, 0.2, 1, 2, 4, 8, 15, 30, 30, 30)
TEMPORARY_STATUSES = (408, 429, 500, 502, 503, 504)
# Each answer is read at once, and at most this far, because a gateway closes a connection that stalls for 65 seconds.
RANGE_BYTES = 8 * 1024 * 1024

Headers = dict[str, str]


class Answer(NamedTuple):
    status: int
    # The names are in lower case.
    headers: Headers
    body: bytes


class Listed(NamedTuple):
    key: str
    size: int
    etag: str
    # Seconds since 1970, with milliseconds.
    modified: float


class ObjectFailed(OSError):
    """The gateway works, but has not returned one object."""

    def __init__(self, text: str, status: int) -> None:
        super().__init__(text)
        self.status = status


class Bucket:
    """One bucket, with one connection for each thread. Requests are signed with AWS Signature Version 4."""

    def __init__(self, request: Request) -> None:
        self.request = request
        self.local = threading.local()
        self.endpoints = [urlsplit(one) for one in request["endpoints"]]
        if not self.endpoints:
            raise OSError("no S3 gateway is running")
        self.preferred = 0
        # A gateway waits for ever for data that Ceph cannot read. After this time, such a request is not repeated.
        self.timeout: float = request.get("timeout_seconds", float("inf"))

    def connection(self) -> http.client.HTTPConnection:
        # The gateway closes idle connections.
        if time.monotonic() - getattr(self.local, "used_at", float("-inf")) > 10:
            endpoint = self.local.endpoint = self.endpoints[self.preferred]
            if endpoint.scheme == "https":
                # A gateway's certificate names a host, not the member's address.
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname = False
                context.verify_mode = ssl.CERT_NONE
                self.local.connection = http.client.HTTPSConnection(endpoint.netloc, timeout=10, context=context)
            else:
                self.local.connection = http.client.HTTPConnection(endpoint.netloc, timeout=10)
        self.local.used_at = time.monotonic()
        if not self.local.connection.sock:
            self.local.connection.connect()
        self.local.connection.sock.settimeout(min(300, self.timeout))
        return self.local.connection

    def signed(self, method: str, path: str, query: str, headers: Headers, signer: Request) -> Headers:
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/default/s3/aws4_request"
        payload = "UNSIGNED-PAYLOAD"
        headers = {**headers, "host": self.local.endpoint.netloc, "x-amz-date": now, "x-amz-content-sha256": payload}
        names = sorted(headers)
        # Only ASCII white space is collapsed, so the values are treated as bytes.
        lines = b"".join(b"%s:%s\n" % (n.encode(), b" ".join(headers[n].encode("latin-1").split())) for n in names)
        canonical = f"{method}\n{path}\n{query}\n".encode() + lines + f"\n{';'.join(names)}\n{payload}".encode()
        key = f"AWS4{signer['secret_key']}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical).hexdigest()}"]:
            key = hmac.digest(key, part.encode(), "sha256")
        fields = f"Credential={signer['access_key']}/{scope}, SignedHeaders={';'.join(names)}"
        return {**headers, "authorization": f"AWS4-HMAC-SHA256 {fields}, Signature={key.hex()}"}

    def attempt(self, method: str, path: str, query: str, headers: Headers, body: bytes, signer: Request) -> Answer:
        connection = self.connection()
        signed = self.signed(method, path, query, headers, signer)
        connection.request(method, f"{path}?{query}" if query else path, body or None, signed)
        response = connection.getresponse()
        expected = response.length
        data = response.read() if expected is None else response.read(min(expected, RANGE_BYTES))
        if len(data) < min(expected or 0, RANGE_BYTES):
            raise http.client.IncompleteRead(data)
        if not response.isclosed():
            connection.close()
        return Answer(response.status, {name.lower(): value for name, value in response.getheaders()}, data)

    def send(
        self,
        method: str,
        key: str | None = None,
        query: Headers | None = None,
        headers: Headers | None = None,
        body: bytes = b"",
        tolerated: tuple[int, ...] = (),
    ) -> Answer:
        """Retries at the next gateway after a temporary failure, and with the reader's key after a denial."""
        text = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted((query or {}).items()))
        signer, pauses = self.request, iter(RETRY_SECONDS)
        deadline = time.monotonic() + self.timeout
        while True:
            path = "/" + quote(signer["bucket"], safe="") + ("" if key is None else f"/{quote(key)}")
            try:
                answer = self.attempt(method, path, text, headers or {}, body, signer)
            except (OSError, http.client.HTTPException) as error:
                if isinstance(error, TimeoutError) and time.monotonic() >= deadline:
                    raise OSError("no S3 gateway answered in time. Run `microceph status` to see the cause") from error
                failure = f"the S3 gateway {self.local.endpoint.netloc} failed ({error!r})"
                # A gateway cuts its answer short if Ceph has lost a part of the object.
                status = 200 if isinstance(error, http.client.IncompleteRead) else None
            else:
                if answer.status in (200, *tolerated):
                    return answer
                if answer.status == 403 and "reader" in signer:
                    signer = signer["reader"]
                    continue
                code = answer.body.partition(b"<Code>")[2].partition(b"<")[0].decode("latin-1")
                failure, status = f"the S3 gateway answered HTTP {answer.status} {code}", answer.status
                if answer.status not in TEMPORARY_STATUSES and code != "RequestTimeout":
                    pauses = iter(())
            pause = next(pauses, None)
            if pause is None:
                text = f"{failure} to {method} {key or 'bucket'}"
                raise OSError(text) if key is None or status is None else ObjectFailed(text, status)
            self.local.connection.close()
            self.local.used_at = float("-inf")
            self.preferred = (self.endpoints.index(self.local.endpoint) + 1) % len(self.endpoints)
            time.sleep(pause)

    def call(
        self,
        method: str,
        key: str | None = None,
        query: Headers | None = None,
        headers: Headers | None = None,
        body: bytes = b"",
    ) -> ElementTree.Element:
        answer = ElementTree.fromstring(self.send(method, key, query, headers, body).body)
        # The completion of a multipart upload can fail after it has sent the status 200.
        if answer.tag.endswith("Error"):
            raise OSError(f"{method} {key}: {answer.findtext('{*}Code')}")
        return answer

    def ranges(self, key: str, first: Answer) -> Iterator[bytes]:
        """The data of the version of an object whose beginning is in `first`."""
        yield first.body
        size = int(first.headers["content-length"])
        version = {"versionId": first.headers["x-amz-version-id"]} if first.headers.get("x-amz-version-id") else {}
        for offset in range(len(first.body), size, RANGE_BYTES):
            end = min(size, offset + RANGE_BYTES)
            pinned = {"range": f"bytes={offset}-{end - 1}", "if-match": first.headers["etag"]}
            answer = self.send("GET", key, version, pinned, tolerated=(206, 404, 412))
            if answer.status != 206 or len(answer.body) != end - offset:
                raise ObjectFailed(
                    "an object was replaced or deleted while it was being read. Repeat the backup, or turn on "
                    f"versioning with `microceph s3 bucket set`. The object is {key}",
                    answer.status,
                )
            yield answer.body

    def objects(self) -> Iterator[Listed]:
        query = {"list-type": "2", "encoding-type": "url"}
        while True:
            page = self.call("GET", query=query)
            items = page.findall("{*}Contents")
            for item in items:
                query["start-after"] = unquote_plus(item.findtext("{*}Key", ""), errors="strict")
                size, etag = int(item.findtext("{*}Size", "0")), item.findtext("{*}ETag", "").strip('"')
                modified = datetime.fromisoformat(item.findtext("{*}LastModified", "").replace("Z", "+00:00"))
                yield Listed(query["start-after"], size, etag, modified.timestamp())
            if page.findtext("{*}IsTruncated") != "true":
                return
            if not items:
                raise OSError("the gateway returned an empty page of a truncated listing")
