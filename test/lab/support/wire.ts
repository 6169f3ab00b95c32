import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** Runs a command, and counts the packets of port 445 that contain a text. The kernel queues them until it has ended. */
const capture = `import socket, subprocess, sys
SO_RCVBUFFORCE, ETH_P_ALL = 33, 3
wire = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL))
wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 26)
output = subprocess.run(sys.argv[2:], stdout=subprocess.PIPE, check=True).stdout
wire.setblocking(False)
packets = []
try:
    while True:
        packet = wire.recv(1 << 17)
        if b"\\x01\\xbd" in (packet[20:22], packet[22:24]):
            packets.append(packet)
except BlockingIOError:
    pass
text = sys.argv[1].encode()
assert packets and text in output, "the command has not received the text by SMB"
print(sum(text in packet for packet in packets))`;

/** Whether `text`, which `command` must fetch by SMB and print, can be read in the packets on the client's host. */
export async function isReadableOnWire(
  lab: Lab,
  node: string,
  text: string,
  command: readonly string[],
): Promise<boolean> {
  return Number(await lab.run(node, ["python3", "-c", capture, text, ...command], minutes(1))) > 0;
}
