import type { DaemonDeps } from "./deps.ts";

export interface TcpSocket {
  /** The endpoints as `ss` prints them, such as `192.0.2.1:445` or `[fd00::1]:445`. */
  readonly own: string;
  readonly peer: string;
  /** How often the oldest unacknowledged segment has been sent again. */
  readonly retransmissions: number;
}

const deadlineMs = 5_000;
const commonOptions = ["--tcp", "--numeric", "--no-header"];
const socketLine = /^ *\d+ +\d+ +(\S+) +(\S+)(?: +timer:\(on,[^,]*,(\d+)\))?/gm;

export async function establishedSockets(
  { run }: Pick<DaemonDeps, "run">,
  signal: AbortSignal,
): Promise<TcpSocket[]> {
  const args = [...commonOptions, "--options", "state", "established"];
  const { stdout } = await run("ss", args, { deadlineMs, signal });
  return [...stdout.matchAll(socketLine)].map(([, own = "", peer = "", retransmissions = 0]) => ({
    own,
    peer,
    retransmissions: Number(retransmissions),
  }));
}

/** A kernel without INET_DIAG_DESTROY ignores the request. */
export async function resetTcpSocket(
  { run }: Pick<DaemonDeps, "run">,
  { own, peer }: TcpSocket,
  signal: AbortSignal,
): Promise<void> {
  await run("ss", [...commonOptions, "--kill", "src", own, "dst", peer], { deadlineMs, signal });
}

export function portOf(endpoint: string): number {
  return Number(endpoint.slice(endpoint.lastIndexOf(":") + 1));
}
