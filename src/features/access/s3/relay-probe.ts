import { connect, isIPv6, type Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { probeHttp, probeTimeoutMs } from "#control/services/probes.ts";
import { relayPort, relayRequest } from "./relay-config.ts";

/**
 * A header of the PROXY protocol, version 2 (haproxy's proxy-protocol.txt, 2.2). Its addresses are 192.0.2.1 or
 * 2001:db8::1, which are reserved for documentation, because a local address would not test the routing rule.
 */
function proxyHeader(isIpv6: boolean, uniqueId: string): Buffer {
  const address = Buffer.from(isIpv6 ? "20010db8000000000000000000000001" : "c0000201", "hex");
  const ports = Buffer.from([0, 1, 0, 1]);
  const body = Buffer.concat([
    address,
    address,
    ports,
    Buffer.from([0x05, 0, uniqueId.length]),
    Buffer.from(uniqueId),
  ]);
  const head = Buffer.from([0x21, isIpv6 ? 0x21 : 0x11, 0, body.length]);
  return Buffer.concat([Buffer.from("\r\n\r\n\0\r\nQUIT\n"), head, body]);
}

/** Whether the gateway on `host` answers a request that is sent through its relay, with any status. */
export async function answersThroughRelay(
  {
    host,
    vip,
    token,
    tls,
  }: { readonly host: string; readonly vip: string; readonly token: string; readonly tls: boolean },
  signal: AbortSignal,
): Promise<boolean> {
  const target = { host, port: relayPort };
  const socket = addAbortSignal(signal, connect(target));
  const header = proxyHeader(isIPv6(vip), relayRequest(token, tls ? "https-local" : "http-local"));
  const createConnection = (): Socket =>
    tls ? process.getBuiltinModule("node:tls").connect({ socket, rejectUnauthorized: false }) : socket;
  // Unlike the timer of AbortSignal.timeout, this one does not wake the daemon after a successful probe.
  const timer = setTimeout(() => socket.destroy(new Error("no answer")), probeTimeoutMs).unref();
  const isSent = await new Promise<boolean>((resolve) => {
    socket.on("error", () => resolve(false)).write(header, (error) => resolve(!error));
  });
  let hasAnswered = false;
  if (isSent) {
    await probeHttp({ ...target, tls, createConnection }, signal, () => {
      hasAnswered = true;
    });
  }
  clearTimeout(timer);
  socket.destroy();
  signal.throwIfAborted();
  return hasAnswered;
}
