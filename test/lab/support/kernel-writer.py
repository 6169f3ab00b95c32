"""Writes and checks data in a mounted directory of the lab's client.

kernel-writer.py write DIRECTORY        runs rounds until SIGTERM, and prints each round's duration in seconds
kernel-writer.py verify DIRECTORY COUNT checks everything that the first COUNT rounds wrote

A round appends one block, renames a new file into place, and reads an earlier block back. The content of a block is a
hash of its number. O_DIRECT bypasses the client's page cache, so every block that is read comes from the cluster.
"""
import hashlib
import mmap
import os
import random
import signal
import sys
import time

BLOCK_BYTES = 16384
PAUSE_SECONDS = 0.25

mode, directory = sys.argv[1:3]


def content(number):
    return hashlib.shake_128(f"{directory} {number}".encode()).digest(BLOCK_BYTES)


def check_blocks(data, first, count):
    with mmap.mmap(-1, count * BLOCK_BYTES) as blocks:
        os.preadv(data, [blocks], first * BLOCK_BYTES)
        for number in range(first, first + count):
            if blocks.read(BLOCK_BYTES) != content(number):
                sys.exit(f"block {number} in {directory} is missing or corrupt")


def write():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    os.makedirs(f"{directory}/files")
    data = os.open(f"{directory}/data", os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_DIRECT)
    files = os.open(f"{directory}/files", os.O_RDONLY)
    # O_DIRECT needs a buffer that is aligned to a page.
    buffer = mmap.mmap(-1, BLOCK_BYTES)
    number = 0
    while signal.sigtimedwait([signal.SIGTERM], PAUSE_SECONDS) is None:
        start = time.monotonic()
        buffer[:] = content(number)
        if os.pwrite(data, buffer, number * BLOCK_BYTES) != BLOCK_BYTES:
            sys.exit(f"block {number} in {directory} was written only in part")
        os.fsync(data)
        open(f"{directory}/files/new", "x").close()
        os.rename(f"{directory}/files/new", f"{directory}/files/{number}")
        os.fsync(files)
        check_blocks(data, random.randint(0, number), 1)
        print(f"{time.monotonic() - start:.2f}", flush=True)
        number += 1


def verify(count):
    data = os.open(f"{directory}/data", os.O_RDONLY | os.O_DIRECT)
    check_blocks(data, 0, count)
    differences = set(os.listdir(f"{directory}/files")) ^ {str(number) for number in range(count)}
    if differences:
        sys.exit(f"these files in {directory} are missing or unexpected: {sorted(differences)}")


if mode == "write":
    write()
else:
    verify(int(sys.argv[3]))
