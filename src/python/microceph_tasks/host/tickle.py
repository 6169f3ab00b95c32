"""Makes clients notice that their TCP connections ended with the previous holder of the virtual IP (see tickles.ts).

Each client gets a segment that claims to belong to its connection, but has a wrong sequence number. The client answers
with the right numbers (RFC 9293, section 3.10.7.4). This host's kernel does not know the connection, and resets it with
these numbers. A connection that is open on this host ignores the client's answer, and stays open.
"""

import contextlib
import socket
import struct

from ..runner import Request

ACK = 0x10
HEADER_WORDS = 5
WINDOW = 1024


def checksum(data: bytes) -> int:
    """The Internet checksum (RFC 1071) of an even number of bytes."""
    return 0xFFFF - (sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF or 0xFFFF)


def segment(addresses: bytes, own_port: int, client_port: int) -> bytes:
    def header(check: int) -> bytes:
        return struct.pack("!HHIIBBHHH", own_port, client_port, 0, 0, HEADER_WORDS << 4, ACK, WINDOW, check, 0)

    # The pseudo-headers of IPv4 and IPv6 differ only in their zeros, so they have the same sum.
    return header(checksum(addresses + struct.pack("!HH", socket.IPPROTO_TCP, 4 * HEADER_WORDS) + header(0)))


def tickle(request: Request) -> None:
    own = request["address"]
    family = socket.AF_INET6 if ":" in own else socket.AF_INET
    with socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_TCP) as raw:
        raw.bind((own, 0))
        for one in request["connections"]:
            # One unreachable client must not keep the others waiting.
            with contextlib.suppress(OSError):
                addresses = socket.inet_pton(family, own) + socket.inet_pton(family, one["client"])
                raw.sendto(segment(addresses, one["port"], one["clientPort"]), (one["client"], 0))
