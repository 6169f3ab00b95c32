"""Takes a host out of service while its system disk has failed (see disk-guard.ts and docs/design/services.md).

A host without its system disk can neither load a program nor read a file. This process therefore locks itself into
memory, imports everything at its start, and afterwards uses only /proc, /sys and sockets. Only the thread of the probe
touches the disk.

Each further line of the standard input is a `GuardPlan`. A progress message asks microcephd to step aside, says how
slow the disk is, or says that the memory could not be locked.
"""

import collections
import contextlib
import ctypes
import errno
import functools
import itertools
import json
import os
import resource
import select
import signal
import socket
import struct
import tempfile
import threading
import time
import zlib
from collections.abc import Callable
from typing import Any, NoReturn

from .. import runner

TICK_SECONDS = 0.5
PROBE_INTERVAL_SECONDS = 2
PEER_TIMEOUT_SECONDS = 1
# A fault is reported well before this host acts on it, so that hosts that fail together see each other's faults.
REPORT_STALL_SECONDS = 3
ERROR_SECONDS = 4
STALL_SECONDS = 8
# Btrfs and ZFS have no single device whose counters could tell a busy disk from one that hangs.
UNCOUNTED_STALL_SECONDS = 20
LONGEST_PROBE_SECONDS = 60
# The other members need this long to miss microcephd, so it falls silent before the verdict.
PRESENCE_SECONDS = 4
# Disks that have stalled together do not recover at the same moment.
RECOVERY_SECONDS = 15
# A microcephd that has not replaced this guard after so long needs none.
REPLACEMENT_SECONDS = 60
# A sound hard disk flushes within a tenth of this time. etcd warns at twice this time.
SLOW_FLUSH_SECONDS = 0.5
# The disk is slow if the slow probes of one window add up to SLOW_TOTAL_SECONDS. Each probe counts only up to a limit,
# so that at least three are needed, and a disk that spins up is not slow.
SLOW_WINDOW_SECONDS = 15
SLOW_TOTAL_SECONDS = 3
MOST_COUNTED_SECONDS = 1.25
CALM_SECONDS = 60
# A probe that takes this long starts a burst of probes, because a slow disk completes many of its flushes quickly.
SUSPECT_FLUSH_SECONDS = 0.25
BURST_SECONDS = 8
BURST_INTERVAL_SECONDS = 0.1
# On an SD card or a busy hard disk, every burst has a slow probe, which would start the next burst. Bursts are
# therefore limited: they use up a reserve of time, and afterwards get only this share of the time. That share at most
# doubles the number of probes.
BURST_SHARE = 0.05
BURST_RESERVE_SECONDS = 60
# A tick that is this late shows that the host was paused or is short of CPU, so the probes around it prove nothing.
LATE_TICK_SECONDS = 0.25
DISTRUST_SECONDS = 2
# A full disk is not among these, because it works again as soon as files are deleted.
DISK_ERRORS = (errno.EIO, errno.EROFS, errno.ENXIO, errno.ENODEV, errno.EUCLEAN)

# From linux/prctl.h, linux/mman.h, linux/netlink.h, linux/rtnetlink.h and linux/if_addr.h.
PR_SET_NAME = 15
MCL_CURRENT = 1
NLM_F_REQUEST_AND_ACK = 5
RTM_DELADDR = 21
IFA_LOCAL = 2


class Verdict:
    """Decides whether the disk has failed. It counts ticks, so that a pause of the whole host is not a stall."""

    def __init__(self) -> None:
        self.fault: str | None = None
        self.is_confirmed = self.is_imminent = False
        self.waiting = self.stalled = self.failing = 0.0
        self.last: tuple[int | None, int | None] = (None, None)

    def tick(self, pending_probe: int | None, has_error: bool, completed_writes: int | None) -> None:
        """`pending_probe` is the number of the probe that is waiting for the disk, if there is one."""
        is_waiting = pending_probe is not None and pending_probe == self.last[0]
        self.waiting = self.waiting + TICK_SECONDS if is_waiting else 0
        self.stalled = self.stalled + TICK_SECONDS if is_waiting and completed_writes == self.last[1] else 0
        self.failing = self.failing + TICK_SECONDS if has_error else 0
        self.last = (pending_probe, completed_writes)
        limit = UNCOUNTED_STALL_SECONDS if completed_writes is None else STALL_SECONDS
        hangs = self.stalled >= limit or self.waiting >= LONGEST_PROBE_SECONDS
        # A confirmed fault ends only with a successful probe, because the counters also count writes that time out.
        self.is_confirmed = hangs or self.failing >= ERROR_SECONDS or (self.is_confirmed and (is_waiting or has_error))
        self.is_imminent = self.is_confirmed or self.stalled >= limit - PRESENCE_SECONDS
        is_suspect = self.is_confirmed or max(self.stalled, self.waiting / 10) >= REPORT_STALL_SECONDS
        self.fault = "errors" if has_error else "hang" if is_suspect else None


class Slowness:
    """Decides whether the disk is slow. That is only reported to microcephd, and never affects the verdict."""

    def __init__(self) -> None:
        # The typical duration of the probes that showed the disk to be slow, or 0 while the disk is not slow.
        self.flush_ms = 0
        self.burst_until = self.trusted_from = self.calm_from = 0.0
        self.burst_reserve: float = BURST_RESERVE_SECONDS
        self.last_tick: float | None = None
        self.slow_probes: list[tuple[float, float]] = []

    def tick(self, now: float, probes: list[tuple[float, float]]) -> None:
        """`probes` has the start and the end of each probe that has succeeded since the last tick."""
        if self.last_tick is not None and now - self.last_tick > TICK_SECONDS + LATE_TICK_SECONDS:
            self.trusted_from = now + DISTRUST_SECONDS
        self.last_tick = now
        spent = TICK_SECONDS if self.wants_burst(now) else 0
        self.burst_reserve = min(BURST_RESERVE_SECONDS, self.burst_reserve + BURST_SHARE * TICK_SECONDS - spent)
        self.slow_probes = [(end, took) for end, took in self.slow_probes if now - end <= SLOW_WINDOW_SECONDS]
        for start, end in probes:
            if start < self.trusted_from:
                continue
            if end - start >= SUSPECT_FLUSH_SECONDS:
                self.burst_until = now + BURST_SECONDS
            if end - start >= SLOW_FLUSH_SECONDS:
                self.slow_probes.append((end, end - start))
                self.calm_from = now + CALM_SECONDS
        durations = sorted(took for _, took in self.slow_probes)
        if now >= self.calm_from:
            self.flush_ms = 0
        elif not self.flush_ms and sum(min(took, MOST_COUNTED_SECONDS) for took in durations) >= SLOW_TOTAL_SECONDS:
            self.flush_ms = round(1000 * durations[len(durations) // 2])

    def wants_burst(self, now: float) -> bool:
        """A disk that is known to be slow is spared the additional writes."""
        return not self.flush_ms and now < self.burst_until and self.burst_reserve > 0


class Probe:
    """Overwrites one block of a file without a name, again and again."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        device = os.stat(directory).st_dev
        self.counters = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
        self.finished = 0
        self.pending: int | None = None
        self.has_error = False
        self.timings: collections.deque[tuple[float, float]] = collections.deque()
        self.hurry = threading.Event()

    def run(self) -> NoReturn:
        file = None
        while True:
            self.pending = self.finished
            try:
                file = file or tempfile.TemporaryFile(dir=self.directory)
                start = time.monotonic()
                os.pwrite(file.fileno(), os.urandom(4096), 0)
                os.fdatasync(file.fileno())
                self.timings.append((start, time.monotonic()))
                self.has_error = False
            except OSError as error:
                self.has_error = error.errno in DISK_ERRORS
            self.pending = None
            self.finished += 1
            time.sleep(BURST_INTERVAL_SECONDS)
            self.hurry.wait(PROBE_INTERVAL_SECONDS - BURST_INTERVAL_SECONDS)

    def completed_writes(self) -> int | None:
        """Field 5 of the device's statistics (Documentation/block/stat.rst in Linux)."""
        fields = read(self.counters).split()
        return int(fields[4]) if fields else None


def read(path: str) -> bytes:
    """The content of a file in /proc or /sys, which is empty if the file is missing."""
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError:
        return b""


def status_of(pid: int) -> list[bytes]:
    """The fields of /proc/PID/stat from the third on (proc_pid_stat(5))."""
    return read(f"/proc/{pid}/stat").rpartition(b")")[2].split()


def all_pids() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def is_running(record: dict[str, Any]) -> bool:
    status = status_of(record["pid"])
    return status[19:20] == [record["start"].encode()] and status[0] != b"Z"


def pids_of(records: list[dict[str, Any]]) -> list[int]:
    return [one["pid"] for one in records if is_running(one)]


def programs_of(supervisors: list[dict[str, Any]]) -> list[int]:
    """The processes that descend from these supervisors."""
    parents = {pid: int(status[1]) for pid in all_pids() if (status := status_of(pid))}
    found: list[int] = []
    generation = pids_of(supervisors)
    while generation := [pid for pid, parent in parents.items() if parent in generation]:
        found += generation
    return found


def kill(pids: list[int], number: signal.Signals = signal.SIGKILL) -> None:
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, number)


def family_of(address: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def is_fit(address: str, port: int) -> bool:
    """Whether a host runs and reports no fault. Only such a host refuses the connection."""
    try:
        with socket.socket(family_of(address)) as connection:
            connection.settimeout(PEER_TIMEOUT_SECONDS)
            return connection.connect_ex((address, port)) == errno.ECONNREFUSED
    except OSError:
        return False


def delete_address(address: str) -> None:
    """Deletes a virtual IP from every interface (rtnetlink(7))."""
    family = family_of(address)
    packed = socket.inet_pton(family, address)
    attribute = struct.pack("=HH", 4 + len(packed), IFA_LOCAL) + packed
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as kernel:
        for index, _ in socket.if_nameindex():
            body = struct.pack("=BBBBI", family, 8 * len(packed), 0, 0, index) + attribute
            kernel.send(struct.pack("=IHHII", 16 + len(body), RTM_DELADDR, NLM_F_REQUEST_AND_ACK, 0, 0) + body)
            kernel.recv(4096)


def tell_microcephd(**news: object) -> bool:
    """Drops the message, and returns False, if microcephd has exited or has stopped reading."""
    with contextlib.suppress(OSError):
        assert runner.channel is not None
        os.set_blocking(runner.channel, False)
        runner.send(progress=news)
        return True
    return False


def lock_memory(libc: ctypes.CDLL) -> None:
    """Without the lock, the guard works for as long as its pages stay cached."""
    # The snap may raise the limit, but lacks CAP_IPC_LOCK, with which the limit would not apply.
    with contextlib.suppress(OSError, ValueError):
        resource.setrlimit(resource.RLIMIT_MEMLOCK, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    if libc.mlockall(MCL_CURRENT) != 0:
        tell_microcephd(notLocked=os.strerror(ctypes.get_errno()))


def is_locked(file: int | None) -> bool:
    """Whether another process holds a lock on the file. The test takes no lock, and does not touch the disk."""
    try:
        if file is not None:
            os.lockf(file, os.F_TEST, 0)
    except OSError as error:
        return error.errno in (errno.EACCES, errno.EAGAIN)
    return False


class Successors:
    """Decides whether other hosts can take a role. After too few were fit, they must stay fit for a while."""

    def __init__(self) -> None:
        self.trusted_from = 0.0

    def are_ready(self, are_enough_fit: bool, now: float) -> bool:
        if not are_enough_fit:
            self.trusted_from = now + RECOVERY_SECONDS
        return now >= self.trusted_from


class Guard:
    def __init__(self, directory: str, port: int) -> None:
        self.port = port
        self.probe = Probe(directory)
        self.verdict = Verdict()
        self.slowness = Slowness()
        self.reported_flush_ms = 0
        self.plan: dict[str, Any] | None = None
        # The supervisors that wait for the end of the fault. An earlier guard may have left any of them stopped.
        self.stopped: list[dict[str, Any]] | None = None
        self.listener: socket.socket | None = None
        self.successors: dict[str, Successors] = {}
        # For how many seconds a microcephd has run that does not send its plans to this guard.
        self.superseded = 0.0
        self.daemon_lock: int | None = None
        with contextlib.suppress(OSError):
            self.daemon_lock = os.open(os.path.join(directory, "daemon.lock"), os.O_RDONLY)

    def can_take_over(self, name: str, role: dict[str, Any], fit: Callable[[str], bool]) -> bool:
        def has_enough(group: dict[str, Any]) -> bool:
            return len(list(itertools.islice(filter(fit, group["addresses"]), group["needed"]))) == group["needed"]

        successors = self.successors.setdefault(name, Successors())
        return successors.are_ready(all(map(has_enough, role["successors"])), time.monotonic())

    def still_fails(self) -> bool:
        """The verdict can be a tick old, so this asks the probe itself."""
        pending = self.probe.pending
        return self.probe.has_error or (pending is not None and pending == self.verdict.last[0])

    def act(self) -> NoReturn:
        while True:
            time.sleep(TICK_SECONDS)
            if self.plan is not None and self.act_once(self.plan):
                time.sleep(PROBE_INTERVAL_SECONDS)

    def act_once(self, plan: dict[str, Any]) -> bool:
        """Gives up each role that fit hosts can take. Returns whether it has given up a role after the verdict."""
        roles = plan["roles"]
        if not self.verdict.is_confirmed:
            planned = [one for role in roles.values() for one in role["supervisors"]]
            kill(pids_of(planned if self.stopped is None else self.stopped), signal.SIGCONT)
            self.stopped = []
        if not self.verdict.is_imminent:
            return False
        fit = functools.cache(lambda address: is_fit(address, self.port))
        free = [name for name, role in roles.items() if self.can_take_over(name, role, fit)]
        # Asking the other hosts can take seconds, in which the disk may have returned.
        if not free or not self.still_fails():
            return False
        if "microcephd" in free:
            tell_microcephd(stepAside=True)
        if not self.verdict.is_confirmed:
            return False
        # A Ceph daemon that waits for its store or its log still answers pings, so nobody would replace it soon.
        # keepalived would take the address back, or win it later if this host is a standby.
        stopped = self.stopped or []
        supervisors = [one for name in free for one in roles[name]["supervisors"] if one not in stopped]
        self.stopped = stopped + supervisors
        if supervisors:
            kill(pids_of(supervisors), signal.SIGSTOP)
            kill(programs_of(supervisors))
        if "virtualIp" in free:
            with contextlib.suppress(OSError):
                delete_address(roles["virtualIp"]["address"])
        return True

    def report(self) -> None:
        """Names the fault to whoever connects. The port is open only during a fault, and nothing is read from it."""
        fault = self.verdict.fault
        if fault is None:
            if self.listener is not None:
                self.listener.close()
            self.listener = None
            return
        with contextlib.suppress(OSError):
            if self.listener is None:
                both = socket.has_dualstack_ipv6()
                family = socket.AF_INET6 if both else socket.AF_INET
                self.listener = socket.create_server(("", self.port), family=family, dualstack_ipv6=both)
                self.listener.setblocking(False)
            for _ in range(128):
                with self.listener.accept()[0] as connection:
                    connection.send(f"system disk: {fault}\n".encode())

    def report_slowness(self) -> None:
        """The port stays closed, because other guards consider every host with an open port unfit."""
        timings = [self.probe.timings.popleft() for _ in range(len(self.probe.timings))]
        now = time.monotonic()
        self.slowness.tick(now, timings)
        if self.slowness.wants_burst(now):
            self.probe.hurry.set()
        else:
            self.probe.hurry.clear()
        flush_ms = self.slowness.flush_ms
        if flush_ms != self.reported_flush_ms and tell_microcephd(flushMs=flush_ms):
            self.reported_flush_ms = flush_ms

    def is_needed(self) -> bool:
        """Without microcephd, the guard stays during a fault, and for as long as the host can hold the virtual IP."""
        if self.probe.has_error or self.stopped:
            return True
        self.superseded = self.superseded + TICK_SECONDS if is_locked(self.daemon_lock) else 0
        if self.superseded >= REPLACEMENT_SECONDS and self.verdict.fault is None:
            return False
        virtual_ip = self.plan and self.plan["roles"].get("virtualIp")
        return bool(virtual_ip and pids_of(virtual_ip["supervisors"]))

    def watch(self) -> None:
        text = b""
        # microcephd may have exited because of the disk, so the guard waits for the result of one more probe.
        last_probe: int | None = None
        while last_probe is None or self.probe.finished <= last_probe or self.is_needed():
            time.sleep(TICK_SECONDS)
            while last_probe is None and select.select([0], [], [], 0)[0]:
                part = os.read(0, 65536)
                if part == b"":
                    last_probe = self.probe.finished
                *lines, text = (text + part).split(b"\n")
                if lines:
                    self.plan = json.loads(lines[-1])
            self.verdict.tick(self.probe.pending, self.probe.has_error, self.probe.completed_writes())
            self.report()
            self.report_slowness()


def watch(request: runner.Request) -> None:
    os.closerange(4, 1024)
    libc = ctypes.CDLL(None, use_errno=True)
    # The name identifies the guard that an earlier microcephd has left behind for the same state directory.
    name = b"disk-guard-%04x" % (zlib.crc32(os.fsencode(request["directory"])) & 0xFFFF)
    kill([pid for pid in all_pids() if read(f"/proc/{pid}/comm") == name + b"\n"])
    libc.prctl(PR_SET_NAME, name, 0, 0, 0)
    guard = Guard(request["directory"], request["port"])
    threading.stack_size(256 * 1024)
    for work in (guard.probe.run, guard.act):
        threading.Thread(target=work, daemon=True).start()
    lock_memory(libc)
    guard.watch()
