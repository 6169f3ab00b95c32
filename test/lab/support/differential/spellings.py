"""spellings.py PLACE CASE: tries to create two spellings of a name by SMB, and fails if that succeeds.

PLACE is JSON, with the fields that the clients of the differential test read. Each case has a folder of its own.
"""

import json
import multiprocessing
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Any

import nfs_client
import smb_client

# The gateway indexes folders with at least 100 names.
FILLERS = 110
# Samba handles the last name separately, because it looks like a DOS abbreviation.
NAMES = ("photo.jpg", "ärger-é", "снимок", "tax\ufe55x", "abcdef~1.txt")

place, folder = json.loads(sys.argv[1]), sys.argv[2]


def connect(is_mac: bool = False) -> Any:
    return smb_client.connect(place, int(is_mac))


def at(name: str) -> str:
    return f"/{folder}/{name}"


def store(client: Any, name: str, data: bytes = b"") -> None:
    handle = client.open(at(name), writable=True)
    if data:
        client.write(handle, 0, data)
    client.close(handle)


def load(client: Any, name: str) -> bytes:
    handle = client.open(at(name), writable=False)
    data = client.read(handle, 0, 100)
    client.close(handle)
    return data


def run_while_busy(client: Any, *command: str) -> bytes:
    """An idle connection would drop its index."""
    with subprocess.Popen(command, stdout=subprocess.PIPE) as child:
        while True:
            client.close(client.open(at("filler0"), writable=False))
            try:
                output = child.communicate(timeout=0.5)[0]
            except subprocess.TimeoutExpired:
                continue
            assert child.returncode == 0, output
            return output


def until_indexed(client: Any) -> None:
    """Waits until new files no longer make the metadata server list a directory."""

    def listings() -> int:
        counters = run_while_busy(client, "ceph", "tell", "mds.shares:0", "perf", "dump", "mds_server")
        return json.loads(counters)["mds_server"]["req_readdir_latency"]["avgcount"]

    deadline, counts = time.monotonic() + 45, [listings()]
    while len(counts) < 2 or counts[-1] != counts[-2]:
        assert time.monotonic() < deadline, f"each new file still lists the folder: {counts}"
        for _ in range(5):
            store(client, str(time.time_ns()))
        counts.append(listings())


def store_upper_case(client: Any) -> None:
    """Opens or creates the other spelling of each name. The first file moves the folder's time past earlier changes."""
    store(client, str(time.time_ns()))
    for name in NAMES:
        store(client, name.upper())
    assert set(NAMES) <= set(client.entries(at("")))


def own_changes(client: Any) -> None:
    store(client, NAMES[0])
    client.mkdir(at(NAMES[1]))
    for number, name in enumerate(NAMES[2:], 1):
        client.rename(at(f"filler{number}"), at(name))
    store_upper_case(client)


def replacement(client: Any) -> None:
    mac = connect(is_mac=True)
    for name in NAMES:
        store(client, name, b"old")
        store(client, "saved", b"new")
        client.rename(at("saved"), at(name.upper()))
        assert load(client, name) == b"new", name
        client.rename(at(name.upper()), at(name))
        store(mac, "saved", b"newest")
        mac.rename(at("saved"), at(name.upper()))
        assert load(client, name) == b"newest", name


def rename_fillers(other: Any, colon: str = "\ufe55") -> None:
    """A rename leaves the number of entries unchanged."""
    for number, name in enumerate(NAMES, 1):
        other.rename(at(f"filler{number}"), at(name.replace("\ufe55", colon)))


def second_connection(client: Any) -> None:
    other = connect()
    other.entries(at(""))
    rename_fillers(other)
    store_upper_case(client)
    # The other connection remains open, and gives the folder up when it is idle.
    until_indexed(client)
    store_upper_case(other)


def nfs_writer(client: Any) -> None:
    rename_fillers(nfs_client.connect(place, 0), colon=":")
    store_upper_case(client)


def imported(client: Any) -> None:
    with tempfile.TemporaryDirectory(dir="/mnt") as source:
        for name in NAMES:
            Path(source, name.replace("\ufe55", ":")).write_text(name)
        run_while_busy(client, "microceph", "share", "import", place["share"], source, "--to", folder, "--yes")
    store_upper_case(client)


def metadata_failover(client: Any) -> None:
    run_while_busy(client, "ceph", "mds", "fail", "shares:0")
    rename_fillers(connect())
    store_upper_case(client)


def contend(number: int, start: Any) -> None:
    client = connect(is_mac=number == 1)

    def rename(name: str) -> None:
        client._call("rename", f"{folder}\\source{number}", f"{folder}\\{name}", replace=False)

    actions = [lambda name: store(client, name), lambda name: client.mkdir(at(name)), rename]
    for turn in range(9):
        for name in NAMES:
            store(client, f"source{number}")
            spelling = f"{turn}{name[1:]}"
            start.wait(60)
            try:
                actions[turn % 3](spelling.upper() if number else spelling)
            except OSError as error:
                if "COLLISION" not in str(error) and "~" not in name:
                    raise


def race(client: Any) -> None:
    processes = multiprocessing.get_context("spawn")
    start = processes.Barrier(2)
    rivals = [processes.Process(target=contend, args=(number, start)) for number in range(2)]
    for rival in rivals:
        rival.start()
    for rival in rivals:
        rival.join()
        assert rival.exitcode == 0
    stored = {name.lower() for name in client.entries(at(""))}
    assert {f"{turn}{name[1:]}" for turn in range(9) for name in NAMES} <= stored


def main() -> None:
    cases = (own_changes, replacement, second_connection, nfs_writer, imported, metadata_failover, race)
    case, client = next(one for one in cases if one.__name__ == folder), connect()
    client.mkdir(at(""))
    for number in range(FILLERS):
        store(client, f"filler{number}")
    if case not in (replacement, race):
        until_indexed(client)
    case(client)
    twice = [name for name, count in Counter(map(str.lower, client.entries(at("")))).items() if count > 1]
    assert not twice, f"these names have two spellings: {twice}"


if __name__ == "__main__":
    main()
