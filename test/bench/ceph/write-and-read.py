"""write-and-read.py KIND ADDRESS ACCESS_KEY SECRET_KEY: prints the MB/s of one client of the soak, with larger blocks."""
import contextlib
import os
import sys
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "..", "soak"))
import client

BLOCKS = 48
client.BLOCK = 256 * 1024

with contextlib.ExitStack() as stack:
    store = client.KINDS[sys.argv[1]](stack)
    data = os.urandom(client.BLOCK)
    begin = time.monotonic()
    for key in range(BLOCKS):
        store.put(key, data)
        assert store.get(key) == data
    print(2 * BLOCKS * client.BLOCK / 1e6 / (time.monotonic() - begin))
