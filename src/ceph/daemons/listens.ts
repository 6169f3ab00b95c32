import { connect, type NetConnectOpts } from "node:net";
import { hostOf } from "../plan/moves.ts";

const answerMs = 1_000;
const bannerMs = 2_000;

/** Whether something takes connections there. */
export function listens(endpoint: NetConnectOpts): Promise<boolean> {
  return gets("connect", endpoint);
}

/**
 * Whether a Ceph daemon sends its banner there, which it does unasked (Ceph doc: msgr2 protocol). The kernel takes
 * connections for a frozen one, too.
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
  // After one more poll: this process may have been the slow one.
  socket.once("timeout", () => setImmediate(end(false)));
  return promise;
}

/** How `listens` is asked, or what stands for it in a test. */
export type Listens = (endpoint: { readonly host: string; readonly port: number }) => Promise<boolean>;

/** Whether something takes connections at `192.0.2.1:6800` or `[2001:db8::1]:6800`. A lost packet does not pass for a lost host. */
export async function answersAt(endpoint: string, probe: Listens = listens): Promise<boolean> {
  const place = { host: hostOf(endpoint), port: Number(endpoint.slice(endpoint.lastIndexOf(":") + 1)) };
  return (await Promise.all([probe(place), probe(place)])).includes(true);
}
