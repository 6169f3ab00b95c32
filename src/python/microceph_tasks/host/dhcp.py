"""Leases the virtual IP with dhcpcd (docs/design/services.md).

dhcpcd runs for one exchange at a time, on a macvlan that has the cluster's hardware address. It has network and mount
namespaces of its own, so it can change nothing on the host, and the host's own DHCP client never sees the macvlan. The
kernel deletes the macvlan when dhcpcd ends, so no crash leaves a second device with that hardware address.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import select
import socket
import struct
import subprocess
import time
from pathlib import Path
from typing import Any, NoReturn

from ..runner import Refusal, Request

Answer = dict[str, Any]

LINK = "dhcp0"
# dhcpcd repeats a message after three to five seconds, and dnsmasq pings an address for three before it offers it.
ANSWER_SECONDS = {"confirm": 6, "probe": 9, "acquire": 15, "decline": 40}
RETRY_SECONDS = 15
# A router that has restarted without its leases learns of the address again within this time.
LONGEST_RENEWAL_SECONDS = 600
# The gateways get the processor first, because their clients are waiting.
TAKEOVER_SECONDS = 5
POLL_SECONDS = 1
MOST_DECLINES = 2

# dhcpcd drops its privileges only if its user exists. Debian has had two names for that user.
START = f"""
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib
mkdir /run/empty /var/lib/dhcpcd
printf '%s:x:65534:65534::/run/empty:/bin/false\\n' dhcpcd _dhcpcd >/run/passwd
mount --bind /run/passwd /etc/passwd
# The hook prints what dhcpcd has learned. After a refusal it also holds back the DISCOVER that would follow.
printf '#!/bin/sh\\nenv\\n[ "$reason" != NAK ] || sleep 60\\n' >/run/hook
chmod +x /run/hook
echo isolated
cat >/run/lease
[ ! -s /run/lease ] || mv /run/lease /var/lib/dhcpcd/{LINK}.lease
ip link set {LINK} addrgenmode none 2>/dev/null || true
# The macvlan of the previous exchange outlives its processes by a moment, and has the same hardware address.
until ip link set {LINK} up; do sleep 0.1; done
dhcpcd "$@" {LINK} &
wait
"""


def stored_lease(address: str) -> bytes:
    """A DHCPACK without an expiry. With such a lease file, dhcpcd begins with a REQUEST (RFC 2131, section 3.2)."""
    header = struct.pack("!BBB13x4s216x", 2, 1, 6, socket.inet_aton(address))
    return (header + bytes.fromhex("63825363 350105 3304ffffffff ff")).ljust(300, b"\0")


def arguments(mode: str, request: Request) -> list[str]:
    # A unicast reply would go to the holder of the address instead of the macvlan, or would make the router remember
    # the macvlan's hardware address for the virtual IP.
    common = ["--config", "/dev/null", "--script", "/run/hook", "--nobackground", "--ipv4only", "--broadcast"]
    common += ["--noconfigure", "--noipv4ll", "--nodelay", "--nodev", "--reboot=60", "--timeout=0"]
    common += [f"--clientid=01:{request['mac']}"]
    common += [f"--hostname={request['name']}"] if request["name"] else []
    # With ARP, dhcpcd declines an address at which any device answers, which would include the cluster itself.
    common += [] if mode == "decline" else ["--noarp"]
    common += ["--test"] if mode == "probe" else []
    # With a preferred address, dhcpcd ignores its lease file and sends a DISCOVER.
    is_preferred = mode in ("probe", "acquire") and request.get("address")
    return common + ([f"--request={request['address']}"] if is_preferred else [])


def exchange(request: Request) -> Answer:
    """
    The modes are `confirm` (a REQUEST for the address), `probe` (a DISCOVER whose offer is not accepted), `acquire`,
    and `decline`, which acquires an address at which no device answers.
    """
    # A link takes each hardware address only once, and both microcephd and `keep` run exchanges.
    with open(request["lock"], "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return run_client(request["mode"], request)


def run_client(mode: str, request: Request) -> Answer:
    isolated = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child"]
    with subprocess.Popen(
        [*isolated, "sh", "-ec", START, "sh", *arguments(mode, request)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        bufsize=0,
    ) as client:
        assert client.stdin is not None and client.stdout is not None
        try:
            first = client.stdout.readline().decode(errors="replace").strip()
            if first != "isolated":
                raise Refusal("PROGRAM_FAILED", first)
            add_link(request["interface"], request["mac"], client.pid)
            client.stdin.write(stored_lease(request["address"]) if mode == "confirm" else b"")
            client.stdin.close()
            return read_answer(client.stdout.fileno(), mode)
        finally:
            client.kill()


def add_link(parent: str, mac: str, pid: int) -> None:
    command = ["ip", "link", "add", "link", parent, "name", LINK, "address", mac, "netns", str(pid)]
    added = subprocess.run([*command, "type", "macvlan", "mode", "bridge"], capture_output=True, text=True, check=False)
    if added.returncode != 0:
        raise Refusal("PROGRAM_FAILED", f"{parent} takes no second hardware address: {added.stderr.strip()}")


def read_answer(output: int, mode: str) -> Answer:
    deadline = time.monotonic() + ANSWER_SECONDS[mode]
    text = ""
    while select.select([output], [], [], max(0, deadline - time.monotonic()))[0]:
        part = os.read(output, 65536)
        text += part.decode(errors="replace")
        # The hook prints its variables in any order. If it has run several times, the latest values count.
        values = dict(line.split("=", 1) for line in text.split("\n")[:-1] if "=" in line)
        if values.get("reason") == "NAK" and mode == "confirm":
            return {"outcome": "refused"}
        if values.get("reason") in ("BOUND", "REBOOT", "TEST") and "new_subnet_cidr" in values:
            seconds = int(values.get("new_dhcp_lease_time", 0xFFFFFFFF))
            lease = {"address": values["new_ip_address"], "prefix": int(values["new_subnet_cidr"])}
            return {"outcome": "granted", **lease, "seconds": seconds}
        # A device that answers for every address would otherwise make dhcpcd decline the router's whole range.
        if text.count("DAD detected") > MOST_DECLINES:
            break
        if not part:
            raise Refusal("PROGRAM_FAILED", f"dhcpcd has exited: {text.strip()[-300:]}")
    return {"outcome": "silent"}


def is_assigned(address: str) -> bool:
    """A socket that is connected to an address of this host has that address as its own."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        return probe.connect_ex((address, 9)) == 0 and probe.getsockname()[0] == address


def now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def keep(request: Request) -> NoReturn:
    """
    Confirms the lease whenever this host holds the address, and never gives the address up. While it holds the address,
    the file `state` says whether the lease is `valid`, `refused` or `expired`.
    """
    address, state_file = request["address"], Path(request["state"])
    while True:
        state_file.unlink(missing_ok=True)
        while not is_assigned(address):
            time.sleep(POLL_SECONDS)
        # The previous holder may have renewed the lease a moment ago.
        due, expiry, state = now() + TAKEOVER_SECONDS, now() + request["seconds"], "valid"
        while is_assigned(address):
            if now() >= due:
                asked = now()
                answer = confirm(request)
                if answer.get("address") == address:
                    due = asked + min(answer["seconds"] / 2, LONGEST_RENEWAL_SECONDS)
                    expiry, state = asked + answer["seconds"], "valid"
                else:
                    due = now() + RETRY_SECONDS
                    state = "refused" if answer["outcome"] != "silent" else "expired" if now() > expiry else state
                report = {"address": address, "state": state, "error": answer.get("error")}
                store_state(state_file, json.dumps(report))
            time.sleep(POLL_SECONDS)


def confirm(request: Request) -> Answer:
    try:
        name_file = Path(request["nameFile"])
        return exchange({**request, "mode": "confirm", "name": name_file.read_text() if name_file.exists() else ""})
    except (Refusal, OSError) as error:
        return {"outcome": "silent", "error": str(error)[:300]}


def store_state(path: Path, text: str) -> None:
    """A full disk must not end the renewals."""
    with contextlib.suppress(OSError):
        if not path.exists() or path.read_text() != text:
            path.with_suffix(".new").write_text(text)
            path.with_suffix(".new").replace(path)
