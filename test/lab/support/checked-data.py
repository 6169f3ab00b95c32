"""A RADOS client whose data can be verified: checked-data.py VERB ARGUMENTS_AS_JSON.

The content of an object follows from its name, so a new process can verify what an earlier one wrote.
Every verb prints its result as one line of JSON.
"""
import collections
import concurrent.futures
import hashlib
import json
import os
import select
import sys
import threading
import time

import rados

OBJECT_BYTES = 512 * 1024
SMALL_BYTES = 8192
# A prime length, so that two chunks of an erasure-coded stripe never have the same content.
PATTERN_BYTES = 4099
IN_FLIGHT = 8
WRITER_OBJECTS = 64
# A full pool blocks writes instead of rejecting them.
FULL_AFTER_SECONDS = 20


def content(seed, length):
    pattern = hashlib.shake_128(seed.encode()).digest(PATTERN_BYTES)
    return (pattern * (length // PATTERN_BYTES + 1))[:length]


class Write:
    """An asynchronous write that can be awaited with a timeout."""

    def __init__(self, ioctx, name, data):
        self.done = threading.Event()
        self.completion = ioctx.aio_write_full(name, data, oncomplete=lambda _: self.done.set())

    def succeeded(self, seconds):
        return self.done.wait(max(0, seconds)) and self.completion.get_return_value() == 0


def command(cluster, request):
    code, output, message = cluster.mon_command(json.dumps({"format": "json", **request}), b"")
    if code != 0:
        raise RuntimeError(f"{request}: {message} ({code})")
    return json.loads(output) if output.strip() else None


def commands(cluster, requests):
    return [command(cluster, request) for request in requests]


def fill(cluster, pool, first, count):
    """Returns how many objects, counted from the first, were acknowledged without a gap."""
    ioctx = cluster.open_ioctx(pool)
    pending = collections.deque()
    written = 0
    while written < count:
        while len(pending) < IN_FLIGHT and written + len(pending) < count:
            name = f"checked-{first + written + len(pending)}"
            pending.append(Write(ioctx, name, content(f"{pool}/{name}", OBJECT_BYTES)))
        write = pending.popleft()
        while not write.done.wait(FULL_AFTER_SECONDS):
            checks = command(cluster, {"prefix": "health"})["checks"]
            if "OSD_FULL" in checks or "POOL_FULL" in checks:
                break
        if not write.succeeded(0):
            break
        written += 1
    return written


def verify(cluster, counts):
    """Returns the objects that are missing or have the wrong content."""
    ioctxs = {pool: cluster.open_ioctx(pool) for pool in counts}

    def check(pool, name):
        try:
            if ioctxs[pool].read(name, OBJECT_BYTES + 1) != content(f"{pool}/{name}", OBJECT_BYTES):
                return f"{pool}/{name} has the wrong content"
        except rados.Error as error:
            return f"{pool}/{name}: {error}"
        return None

    with concurrent.futures.ThreadPoolExecutor(IN_FLIGHT) as threads:
        checks = [threads.submit(check, pool, f"checked-{index}") for pool in counts for index in range(counts[pool])]
    return [done.result() for done in checks if done.result()]


def probe(cluster, pool, count, seconds):
    """Starts all writes at once and returns how many completed in time."""
    ioctx = cluster.open_ioctx(pool)
    deadline = time.monotonic() + seconds
    writes = [Write(ioctx, f"probe-{index}", content("probe", SMALL_BYTES)) for index in range(count)]
    return sum(write.succeeded(deadline - time.monotonic()) for write in writes)


def keep_writing(cluster, pools):
    """Overwrites a fixed set of objects and reads each one back, until standard input is closed."""
    report = {"writes": 0, "longestStallMs": 0, "fullestRatio": 0, "errors": []}
    ioctxs = [cluster.open_ioctx(pool) for pool in pools]
    waiting_since = time.monotonic()

    def note_stall():
        stall = round((time.monotonic() - waiting_since) * 1000)
        report["longestStallMs"] = max(report["longestStallMs"], stall)

    def write_forever():
        nonlocal waiting_since
        while True:
            turn, pool = divmod(report["writes"], len(pools))
            name = f"writer-{turn % WRITER_OBJECTS}"
            data = content(f"{name}/{turn}", SMALL_BYTES)
            try:
                ioctxs[pool].write_full(name, data)
                if ioctxs[pool].read(name, SMALL_BYTES + 1) != data:
                    report["errors"].append(f"{pools[pool]}/{name} has the wrong content")
            except rados.Error as error:
                report["errors"].append(f"{pools[pool]}/{name}: {error}")
            note_stall()
            report["writes"] += 1
            waiting_since = time.monotonic()
            time.sleep(0.1)

    def sample_forever():
        while True:
            try:
                for osd in command(cluster, {"prefix": "osd df"})["nodes"]:
                    report["fullestRatio"] = max(report["fullestRatio"], osd["utilization"] / 100)
            except RuntimeError:
                pass  # No manager is active at the moment.
            time.sleep(1)

    for work in (write_forever, sample_forever):
        threading.Thread(target=work, daemon=True).start()
    print(json.dumps("started"), flush=True)
    select.select([sys.stdin], [], [])
    note_stall()
    return report


VERBS = {"commands": commands, "fill": fill, "verify": verify, "probe": probe, "keep-writing": keep_writing}


def main():
    cluster = rados.Rados(conffile=os.environ["CEPH_CONF"])
    cluster.connect()
    print(json.dumps(VERBS[sys.argv[1]](cluster, **json.loads(sys.argv[2]))), flush=True)
    # An orderly shutdown would wait for writes that are blocked.
    os._exit(0)


if __name__ == "__main__":
    main()
