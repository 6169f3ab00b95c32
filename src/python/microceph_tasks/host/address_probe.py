"""Finds the devices that answer for the virtual IP, although they are not members (see foreign-device.ts).

An IPv4 probe is an ARP request without a sender's address, so it changes no device's cache (RFC 5227, section 2.1.1).
A member is asked with an ordinary request instead, because dhcpcd gives up an address that another host probes for.
An IPv6 probe is a neighbour solicitation (RFC 4861, section 4.3).
"""

from __future__ import annotations

import contextlib
import select
import socket
import struct
import time
from pathlib import Path

from ..runner import Request

PROBES = 3
WAIT_SECONDS = 0.4
ETHERNET = 1
ARP = 0x0806
# Ethernet and IPv4, with the lengths of their addresses.
ARP_FORMAT = struct.pack("!HHBB", ETHERNET, 0x0800, 6, 4)
SOLICITATION = 135
ADVERTISEMENT = 136
TARGET_OPTION = bytes([2, 1])


class Arp:
    family = socket.AF_INET

    def __init__(self, link: str, own: bytes, virtual_ip: str, sender: str) -> None:
        self.link, self.own = link, own
        self.virtual_ip, self.sender = socket.inet_aton(virtual_ip), socket.inet_aton(sender)
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
        self.socket.bind((link, ARP))

    def ask(self, address: bytes) -> None:
        sender = bytes(4) if address == self.virtual_ip else self.sender
        request = ARP_FORMAT + b"\0\1" + self.own + sender + bytes(6) + address
        self.socket.sendto(request, (self.link, ARP, 0, ETHERNET, b"\xff" * 6))

    def read(self) -> tuple[bytes, bytes] | None:
        """The IP address and the hardware address in the next packet, if that is an answer."""
        packet = self.socket.recv(64)
        return (packet[14:18], packet[8:14]) if packet.startswith(ARP_FORMAT + b"\0\2") else None


class Ndp:
    family = socket.AF_INET6

    def __init__(self, link: str, own: bytes) -> None:
        self.index, self.own = socket.if_nametoindex(link), own
        self.socket = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
        self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)

    def ask(self, address: bytes) -> None:
        group = socket.inet_pton(self.family, "ff02::1:ff00:0")[:13] + address[13:]
        request = bytes([SOLICITATION]) + bytes(7) + address + bytes([1, 1]) + self.own
        self.socket.sendto(request, (socket.inet_ntop(self.family, group), 0, 0, self.index))

    def read(self) -> tuple[bytes, bytes] | None:
        packet = self.socket.recv(64)
        is_answer = packet[0] == ADVERTISEMENT and packet[24:26] == TARGET_OPTION
        return (packet[8:24], packet[26:32]) if is_answer else None


def answering(protocol: Arp | Ndp, addresses: list[str]) -> set[str]:
    """The hardware addresses that answer for any of these IP addresses."""
    targets = {socket.inet_pton(protocol.family, one) for one in addresses}
    found = set()
    for _ in range(PROBES):
        for target in targets:
            protocol.ask(target)
        end = time.monotonic() + WAIT_SECONDS
        while (left := end - time.monotonic()) > 0 and select.select([protocol.socket], [], [], left)[0]:
            answer = protocol.read()
            if answer is not None and answer[0] in targets and len(answer[1]) == 6:
                found.add(answer[1].hex(":"))
    return found


def own_hardware() -> set[str]:
    """A second network card in the same network also answers for this host's addresses."""
    found = set()
    for path in Path("/sys/class/net").glob("*/address"):
        with contextlib.suppress(OSError):
            found.add(path.read_text().strip())
    return found


def foreign_devices(request: Request) -> list[str]:
    address, link = request["address"], request["interface"]
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as device:
        device.bind((link, 0))
        _, _, _, link_type, own = device.getsockname()
    if link_type != ETHERNET:
        return []
    protocol = Ndp(link, own) if ":" in address else Arp(link, own, address, request["sender"])
    found = answering(protocol, [address]) - own_hardware()
    others = [one for one in request["members"] if one != request["sender"]]
    # A hardware address belongs to a member if it also answers for a member's own address.
    return sorted(found and found - answering(protocol, others))
