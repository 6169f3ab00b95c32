"""everyday_smb.py PLACE CASE: does by SMB what an everyday program does, and fails if a local disk would differ."""

import json
import os
import re
import signal
import struct
import subprocess
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent / "differential"))

from smb_client import SmbClient, libsmb, security

place = json.loads(sys.argv[1])
BIN = "MicroCeph Recycle Bin"
MIB = 1 << 20
YEAR_1980, YEAR_2001, YEAR_2090 = 315_619_200, 1_000_000_000, 3_800_000_000
# MS-FSCC counts time in units of 100 ns since 1601.
TICKS, SECONDS_UNTIL_1970 = 10_000_000, 11_644_473_600
BASIC_INFORMATION, INTERNAL_INFORMATION = 4, 6


def connect(share="home", **options):
    return SmbClient({**place, "share": share}, False, **options)


def run(*command):
    return subprocess.check_output(command, text=True)


def tell_mds(*command):
    return run("ceph", "--log-to-stderr=false", "--err-to-stderr=false", "tell", "mds.shares:0", *command)


def expect(actual, expected):
    assert actual == expected, f"{actual} instead of {expected}"


def set_date(client, file, seconds):
    times = struct.pack("<4Q2I", 0, 0, (seconds + SECONDS_UNTIL_1970) * TICKS, 0, 0, 0)
    client.connection.sfileinfo(file, libsmb.SMB2_0_INFO_FILE, BASIC_INFORMATION, times)


def date_of(client, path):
    file = client.open(path, False)
    [ticks] = struct.unpack_from("<16xQ", client.connection.qfileinfo(file, BASIC_INFORMATION))
    client.close(file)
    return ticks // TICKS - SECONDS_UNTIL_1970


def store(client, path, data=b"text", date=None):
    file = client.open(path, True)
    client.write(file, 0, data)
    if date is not None:
        set_date(client, file, date)
    client.close(file)


def contents(client, path):
    file = client.open(path, False)
    data = client.read(file, 0, 100)
    client.close(file)
    return data


def until(attempt):
    """Returns the first result that is true. The caller of this program has the deadline."""
    while True:
        with suppress(Exception):
            if result := attempt():
                return result
        time.sleep(0.2)


def enlarge():
    client = connect()
    store(client, "image", date=YEAR_2001)
    for path in ("image", "new image"):
        began, file = int(time.time()), client.open(path, True)
        client.truncate(file, 64 * MIB)
        client.close(file)
        assert date_of(client, path) >= began, date_of(client, path)
    file = client.open("dated image", True)
    set_date(client, file, YEAR_2001)
    client.truncate(file, 64 * MIB)
    client.close(file)
    expect(date_of(client, "dated image"), YEAR_2001)


def gateway_sessions():
    sessions = json.loads(tell_mds("client", "ls"))
    return [one for one in sessions if "smb" in one["client_metadata"].get("entity_id", "")]


def failover():
    store(connect(), "document", date=YEAR_2001)
    client = connect()
    client.open("document", True)
    expect(contents(client, "document"), b"text")
    file = client.open("preallocated", True)
    client.write(file, 0, b"text")
    sessions = gateway_sessions()
    client.truncate(file, 64 * MIB)
    for session in sessions:
        with suppress(ProcessLookupError):
            os.kill(int(session["client_metadata"]["pid"]), signal.SIGKILL)
    for session in sessions:
        tell_mds("client", "evict", f"id={session['id']}")

    def state():
        successor = connect()
        # A read waits until Ceph has recovered the file.
        for path in ("document", "preallocated"):
            contents(successor, path)
        return {"date": date_of(successor, "document"), "size": successor.entries("")["preallocated"]}

    expect(until(state), {"date": YEAR_2001, "size": 64 * MIB})


def change_old_file():
    """Each way to change a file works as the first change after the file was opened."""
    client = connect()
    store(client, "source", b"TEXT")
    source = client.open("source", False)
    changes = {
        b"Text": lambda file: client.write(file, 0, b"T"),
        b"te": lambda file: client.truncate(file, 2),
        b"text\0": lambda file: client.truncate(file, 5),
        b"t\0\0t": lambda file: client.punch(file, 1, 2),
        b"TExt": lambda file: client.copy(source, 0, file, 0, 2),
    }
    for expected, change in changes.items():
        client.truncate(file := client.open("old", True), 0)
        client.close(file)
        store(client, "old")
        change(file := client.open("old", True))
        client.close(file)
        expect(contents(client, "old"), expected)
    for text in (b"first", b"other"):
        store(client, "old:AFP_Resource", text)
    expect(contents(client, "old:AFP_Resource"), b"other")


def change_mode():
    """The mode counts when a file is opened, and not later."""
    client = connect()
    store(client, "protected")
    file = client.open("protected", True)
    path = run("ceph", "fs", "subvolume", "getpath", "shares", "home", "--group_name", "microceph-shares").strip()
    program = f"""import cephfs, os
with cephfs.LibCephFS(conffile=os.environ.get("CEPH_CONF", "")) as client:
    client.chmod("{path}/protected", 0o444)"""
    run("python3", "-c", program)
    client.write(file, 0, b"T")
    client.close(file)
    expect(contents(client, "protected"), b"Text")
    try:
        client.open("protected", True)
    except OSError as error:
        expect(str(error), "create: NT_STATUS_ACCESS_DENIED")
    else:
        raise AssertionError("a read-only file was opened for writing")


def repeat_deletion():
    def requests():
        return json.loads(tell_mds("perf", "dump", "mds", "request"))["mds"]["request"]

    def cost():
        """A new connection has nothing in its cache. The least of three turns leaves out other clients' requests."""
        costs = []
        for _ in range(3):
            store(fresh := connect(), "app/state")
            before = requests()
            fresh.unlink("app/state")
            costs.append(requests() - before)
        return min(costs)

    client = connect()
    client.mkdir("app")
    early = cost()
    for _ in range(100):
        store(client, "app/state")
        client.unlink("app/state")
    late = cost()
    assert late < early + 20, f"{late} requests instead of {early}"
    expect(len(client.entries(f"{BIN}/app")), 106)


def journals():
    client, other = connect(), connect()
    client.mkdir("db")
    for _ in range(3):
        store(client, "db/own.db-journal")
        client.unlink("db/own.db-journal")
    store(other, "db/foreign.db-journal")
    store(client, "db/foreign.db-journal")
    store(client, "db/travel-journal")
    for name, later in (("a.db-journal", "thesis"), ("diary", "b.db-journal")):
        store(client, f"db/{name}")
        client.rename(f"db/{name}", f"db/{later}")
    kept = ["b.db-journal", "foreign.db-journal", "thesis", "travel-journal"]
    for name in kept:
        client.unlink(f"db/{name}")
    expect(client.entries("db"), {})
    expect(sorted(client.entries(f"{BIN}/db")), kept)


def lock_files():
    client = connect()
    client.mkdir("office")
    for name in ("Plan B.odt", ".~lock.Plan B.odt#", "~$Plan B.docx"):
        store(client, f"office/{name}")
        client.unlink(f"office/{name}")
    expect(list(client.entries(f"{BIN}/office")), ["Plan B.odt"])


def versions():
    """The bin has a copy that an earlier version has named."""
    client = connect()
    client.mkdir("notes")
    for text in (b"first", b"second"):
        store(client, "notes/recipe", text)
        client.unlink("notes/recipe")
        if text == b"first":
            store(client, f"{BIN}/notes/Copy #1 of recipe", b"earlier")
    names = client.entries(f"{BIN}/notes")
    expect(sorted(contents(client, f"{BIN}/notes/{name}") for name in names), [b"earlier", b"first", b"second"])
    found = run("microceph", "find", "recipe")
    expect(sorted(set(re.findall(rf"{BIN}/notes/(.*?recipe)", found))), sorted(names))


def future_date():
    client = connect()
    client.mkdir("camera")
    store(client, "camera/photo", date=YEAR_2090)
    client.unlink("camera/photo")
    run("microceph", "share", "empty-bin", "home", "--yes-i-really-mean-it")
    expect(client.entries(BIN), {})


def two_file_systems():
    clients = [connect("home"), connect("second")]

    def create(client):
        file = client.open(name := f"lock-{time.time_ns()}", True)
        [inode] = struct.unpack("<Q", client.connection.qfileinfo(file, INTERNAL_INFORMATION))
        client.close(file)
        return inode, name

    # Each session takes ascending inodes.
    newest = [create(client) for client in clients]
    while newest[0][0] != newest[1][0]:
        behind = int(newest[1] < newest[0])
        newest[behind] = create(clients[behind])
    for client, (_, name) in zip(clients, newest, strict=True):
        client.connection.create(name, DesiredAccess=security.SEC_GENERIC_ALL, ShareAccess=0)
    try:
        connect("second").open(newest[1][1], True)
    except OSError as error:
        expect(str(error), "create: NT_STATUS_SHARING_VIOLATION")
    else:
        raise AssertionError("a locked file was opened")


@contextmanager
def unacknowledged_writes(client, file):
    """While the OSD is stopped, a gateway that waited for each write would not answer the echoes."""
    osd = int(run("pgrep", "-x", "ceph-osd"))
    client.connection.settimeout(10_000)
    with ThreadPoolExecutor(4) as threads:
        os.kill(osd, signal.SIGSTOP)
        try:
            writes = []
            for at in range(4):
                writes.append(threads.submit(client.write, file, at, b"x"))
                for _ in range(25):
                    client.connection.echo()
            expect([write.done() for write in writes], [False] * 4)
            yield
        finally:
            os.kill(osd, signal.SIGCONT)
    expect([write.result() for write in writes], [1] * 4)


def date_first():
    client = connect(multi_threaded=True)
    for path, final in (("robocopied", YEAR_1980), ("dated again", YEAR_2001)):
        file = client.open(path, True)
        set_date(client, file, YEAR_1980)
        client.write(file, 0, b"first")
        with unacknowledged_writes(client, file):
            if final != YEAR_1980:
                set_date(client, file, final)
        client.close(file)
        expect((date_of(client, path), contents(client, path)), (final, b"xxxxt"))


def vanish():
    client = connect(multi_threaded=True)
    file = client.open("interrupted", True)
    set_date(client, file, YEAR_1980)
    client.write(file, 0, b"first")
    with unacknowledged_writes(client, file):
        os._exit(0)


def interrupted_upload():
    try:
        run(sys.executable, "-B", __file__, sys.argv[1], "vanish")
    finally:
        run("pkill", "-CONT", "-x", "ceph-osd")
    until(lambda: not gateway_sessions())
    expect(date_of(connect(), "interrupted"), YEAR_1980)


try:
    globals()[sys.argv[2]]()
except Exception:
    traceback.print_exc()
    os._exit(1)
# With threads, the library hangs when Python ends.
os._exit(0)
