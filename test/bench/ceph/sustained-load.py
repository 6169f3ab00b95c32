"""sustained-load.py KIND ADDRESS ACCESS_KEY SECRET_KEY: writes and verifies blocks until /run/stop-load exists.

Prints the number of bytes that it has written.
"""
import contextlib
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "..", "soak"))
import client

THREADS = 4
WRITES_PER_READ = 8
# The size of a block and the number of blocks, which are overwritten again and again.
SHAPES = {"rados": (4 * 2**20, 1024), "s3": (2**20, 128), "cephfs": (2**14, 512), "rbd": (2**12, 4096)}
client.BLOCK, BLOCKS = SHAPES[sys.argv[1]]
PATTERN = os.urandom(client.BLOCK - 8)


def block(key):
    return key.to_bytes(8, "big") + PATTERN


def work(store, first_key):
    keys = range(first_key, BLOCKS, THREADS)
    written = 0
    while not os.path.exists("/run/stop-load"):
        # The S3 client gives up after five seconds, which a request may exceed while an OSD is being marked down.
        with contextlib.suppress(TimeoutError):
            key = keys[written % len(keys)]
            store.put(key, block(key))
            written += 1
            earlier = random.choice(keys[:written])
            if written % WRITES_PER_READ == 0 and store.get(earlier) != block(earlier):
                raise ValueError(f"block {earlier} differs from what was written")
    return written * client.BLOCK


def connect(stack):
    # The first bucket waits for the gateway to create its pools.
    while not os.path.exists("/run/stop-load"):
        with contextlib.suppress(TimeoutError):
            return client.KINDS[sys.argv[1]](stack)
    sys.exit("the client never connected")


with contextlib.ExitStack() as resources, ThreadPoolExecutor(THREADS) as threads:
    opened = connect(resources)
    print(sum(threads.map(work, [opened] * THREADS, range(THREADS))))
