import { once } from "node:events";
import type { Socket } from "node:net";

const probe = /^GET \/raft\/probing HTTP\/1\.1\r\n(.+\r\n)*\r\n$/;
const maxProbeBytes = 512;

/**
 * Answers the local etcd's health probe of a peer, instead of tunnelling the probe to that peer. etcd probes each peer
 * twice in four seconds, each time over a new connection, and uses the result only for its log and metrics (rafthttp,
 * `probing_status.go`). Tunnelling the probes would take more packets than Raft's heartbeats do.
 * @returns whether the request was a probe and has been answered. Any other request is left unread.
 */
export async function answerProbe(socket: Socket, signal: AbortSignal): Promise<boolean> {
  await once(socket, "readable", { signal });
  const first = socket.read() as Buffer | null;
  if (first === null) return false;
  if (first.length > maxProbeBytes || !probe.test(first.toString("latin1"))) {
    socket.unshift(first);
    return false;
  }
  const body = JSON.stringify({ OK: true, Now: new Date() });
  const head = `HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n`;
  socket.write(head + body, () => socket.destroy());
  return true;
}
