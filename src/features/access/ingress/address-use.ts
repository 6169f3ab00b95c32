import { createSocket } from "node:dgram";
import { isIPv6 } from "node:net";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { type RunOptions, runProgram } from "#process/run-program.ts";

const pingSeconds = 1;
const callTimeoutMs = 5_000;
/** The port of the discard protocol (RFC 863), on which hosts rarely listen. */
const discardPort = 9;

/** The functions that probe an address. Tests replace them. */
interface ProbeTools {
  readonly run: typeof runProgram;
  readonly refuses: typeof refusesDatagram;
}

/**
 * Whether a host answers at this address. A host that filters pings is found too, because it answers
 * the request for its hardware address (ARP, RFC 826; NDP, RFC 4861) that the kernel sends before the ping. The
 * kernel's neighbour entry is flushed first, because the kernel would use and list a stale entry for several seconds.
 */
export async function isAddressInUse(
  address: string,
  signal: AbortSignal,
  tools: ProbeTools = { run: runProgram, refuses: refusesDatagram },
): Promise<boolean> {
  const call = { deadlineMs: callTimeoutMs, signal, okCodes: [0, 1, 2] };
  const family = isIPv6(address) ? "-6" : "-4";
  await tools.run("ip", [family, "neigh", "flush", "to", address], call);
  const answers = await answersPing(address, call, tools);
  const { stdout } = await tools.run("ip", [family, "neigh", "show", address], call);
  return answers || / lladdr /.test(stdout);
}

async function answersPing(
  address: string,
  call: RunOptions,
  { run, refuses }: ProbeTools,
): Promise<boolean> {
  try {
    return (await run("ping", ["-n", "-c", "1", "-W", `${pingSeconds}`, address], call)).exitCode === 0;
  } catch (error) {
    if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    // A minimal Debian has no `ping`. Any other packet also makes the kernel request the hardware address.
    return refuses(address, discardPort, pingSeconds * 1_000);
  }
}

/** Whether a host reports within `waitMs` that nothing listens on this UDP port (ICMP, RFC 1122 section 3.2.2.1). */
export function refusesDatagram(address: string, port: number, waitMs: number): Promise<boolean> {
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4");
  return new Promise((resolve) => {
    const end = (refused: boolean): void => {
      clearTimeout(timer);
      socket.removeAllListeners().on("error", () => undefined);
      socket.close();
      resolve(refused);
    };
    const timer = setTimeout(() => end(false), waitMs);
    socket.on("error", (error: NodeJS.ErrnoException) => end(error.code === "ECONNREFUSED"));
    // Only a connected socket receives the ICMP error. The event is used because a callback of `connect` would also run
    // if there is no route.
    socket.on("connect", () => socket.send(""));
    socket.connect(port, address);
  });
}
