"""Measures the deleted S3 objects that wait for garbage collection (see collect-garbage.ts). Changes nothing.

`radosgw-admin gc list` reports no sizes, and hangs in a full cluster, so this task asks the OSDs directly.
"""

import struct
import time
import zlib
from collections import Counter
from collections.abc import Iterator
from io import BytesIO

import rados

from ..runner import Request
from . import admin

ENTRIES_PER_CALL = 512
# Twice the size of a whole queue. Only the bytes of the reply occupy memory.
REPLY_LIMIT = 256 << 20
SAMPLE_LIMIT = 256


class Decoder(BytesIO):
    """Reads Ceph's wire encoding (include/encoding.h)."""

    def number(self) -> int:
        return int(struct.unpack("<I", self.read(4))[0])

    def string(self) -> bytes:
        return self.read(self.number())

    def structure(self) -> "Decoder":
        """Two version bytes and a length precede a structure. Later versions only append fields."""
        self.read(2)
        return Decoder(self.string())


def queued_parts(log: rados.Ioctx, data_pool: bytes) -> Iterator[bytes]:
    """The names of the RADOS objects to delete. cls_rgw_gc_list_op and cls_rgw_gc_list_ret define the messages."""
    for queue in log.list_objects():
        marker, has_more = b"", True
        while has_more:
            body = struct.pack(f"<I{len(marker)}sI?", len(marker), marker, ENTRIES_PER_CALL, False)
            request = struct.pack("<BBI", 2, 1, len(body)) + body
            _, answer = log.execute(queue.key, "rgw_gc", "rgw_gc_queue_list_entries", request, REPLY_LIMIT)
            reply = Decoder(answer).structure()
            for _ in range(reply.number()):
                entry = reply.structure()
                _tag, chain = entry.string(), entry.structure()
                for _ in range(chain.number()):
                    part = chain.structure()
                    if part.string() == data_pool:
                        yield part.string()
            marker, has_more = reply.string(), reply.read(1) == b"\1"


def freed_bytes(data: rados.Ioctx, name: str, deletions: int) -> int:
    """The copies of an S3 object share its parts, so a part is freed only when every copy has been deleted."""
    try:
        size = int(data.stat(name)[0])
        references = dict(data.get_xattrs(name)).get("refcount")
    except rados.ObjectNotFound:
        return 0
    return size if references is None or Decoder(references).structure().number() <= deletions else 0


@admin.with_cluster(rados_osd_op_timeout="20")
def measure(cluster: rados.Rados, request: Request) -> int:
    """Extrapolates from a sample of the parts. Parts that were not listed within `seconds` are not counted."""
    deadline = time.monotonic() + request["seconds"]
    log, data = cluster.open_ioctx(request["logPool"]), cluster.open_ioctx(request["dataPool"])
    log.set_namespace("gc")
    # Sampling by hash finds every deletion of a sampled part.
    sample: Counter[bytes] = Counter()
    total, stride = 0, 1
    for name in queued_parts(log, request["dataPool"].encode()):
        total += 1
        if zlib.crc32(name) % stride == 0:
            sample[name] += 1
        if len(sample) > SAMPLE_LIMIT:
            stride *= 3
            sample = Counter({part: count for part, count in sample.items() if zlib.crc32(part) % stride == 0})
        if time.monotonic() > deadline:
            break
    freed = sum(freed_bytes(data, name.decode(), count) for name, count in sample.items())
    return freed * total // max(1, sum(sample.values()))
