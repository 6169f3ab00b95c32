import { connect, type NetConnectOpts } from "node:net";
import { hostOf } from "../plan/moves.ts";

const answerMs = 1_000;
const bannerMs = 2_000;

/** Whether the address accepts connections. */
export function listens(endpoint: NetConnectOpts): Promise<boolean> {
  return gets("connect", endpoint);
}

/**
 * Whether a Ceph daemon at the address sends its banner, which it does unprompted (Ceph doc: msgr2 protocol).
 * An accepted connection is not enough, because the kernel also accepts connections for a frozen daemon.
 */
export function sendsBanner(endpoint: NetConnectOpts): Promise<boolean> {
  return gets("data", endpoint);
}

function gets(event: "connect" | "data", endpoint: NetConnectOpts): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ ...endpoint, timeout: answerMs });
  const end = (answer: boolean) => (): void => {
    socket.destroy();
    resolve(answer);
  };
  socket.once("connect", () => socket.setTimeout(bannerMs));
  socket.once(event, end(true)).once("end", end(true)).once("error", end(false));
  // Wait for one more turn of the event loop before giving up. This process may have been blocked while the answer
  // arrived.
  socket.once("timeout", () => setImmediate(end(false)));
  return promise;
}

/** The signature of a probe such as `listens`. Tests pass their own probe. */
export type Listens = (endpoint: { readonly host: string; readonly port: number }) => Promise<boolean>;

/**
 * Probes an endpoint such as `192.0.2.1:6800` or `[2001:db8::1]:6800`. It sends two probes, so that one lost
 * packet is not mistaken for a failed host.
 */
export async function answersAt(endpoint: string, probe: Listens = listens): Promise<boolean> {
  const place = { host: hostOf(endpoint), port: Number(endpoint.slice(endpoint.lastIndexOf(":") + 1)) };
  return (await Promise.all([probe(place), probe(place)])).includes(true);
}
