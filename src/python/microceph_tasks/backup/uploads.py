"""Measures or aborts the unfinished multipart uploads of a bucket (see uploads.ts)."""

from __future__ import annotations

import time
from collections.abc import Iterator
from urllib.parse import unquote_plus
from xml.etree import ElementTree

from ..runner import Request
from .s3 import Bucket


def uploads_in(bucket: Bucket) -> Iterator[tuple[str, str, str]]:
    """The key, the ID and the starting time of each upload."""
    query = {"uploads": "", "encoding-type": "url"}
    while True:
        page = bucket.call("GET", query=query)
        items = page.findall("{*}Upload")
        for item in items:
            key = query["key-marker"] = unquote_plus(item.findtext("{*}Key", ""), errors="strict")
            upload = query["upload-id-marker"] = item.findtext("{*}UploadId", "")
            yield key, upload, item.findtext("{*}Initiated", "")
        if page.findtext("{*}IsTruncated") != "true" or not items:
            return


def parts_of(bucket: Bucket, key: str, upload: str) -> Iterator[ElementTree.Element]:
    query = {"uploadId": upload}
    # The client may finish the upload at any moment.
    while (answer := bucket.send("GET", key, query, tolerated=(404,))).status == 200:
        page = ElementTree.fromstring(answer.body)
        parts = page.findall("{*}Part")
        yield from parts
        if page.findtext("{*}IsTruncated") != "true" or not parts:
            return
        query["part-number-marker"] = parts[-1].findtext("{*}PartNumber", "")


def measure(request: Request) -> object:
    bucket, end = Bucket(request), time.monotonic() + request["timeout_seconds"]
    count, parts, size, times = 0, 0, 0, []
    for key, upload, initiated in uploads_in(bucket):
        if time.monotonic() > end:
            raise OSError("there are too many to measure")
        own = list(parts_of(bucket, key, upload))
        count, parts = count + 1, parts + len(own)
        size += sum(int(part.findtext("{*}Size", "0")) for part in own)
        times.append(max([initiated, *(part.findtext("{*}LastModified", "") for part in own)]))
    return {"count": count, "parts": parts, "bytes": size, "last_activity": max(times, default=None)}


def abort(request: Request) -> int:
    """An upload that begins after the listing is left alone."""
    bucket = Bucket(request)
    uploads = list(uploads_in(bucket))
    answers = (bucket.send("DELETE", key, {"uploadId": upload}, tolerated=(204, 404)) for key, upload, _ in uploads)
    return sum(answer.status != 404 for answer in answers)
