import { createSocket } from "node:dgram";
import { isIPv6 } from "node:net";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import { type RunOptions, runProgram } from "../../process/run-program.ts";

const pingSeconds = 1;
const callMs = 5_000;
/** That of the discard protocol (RFC 863), where hardly anybody listens. */
const discardPort = 9;

/** How it is found out; handed in by tests. */
interface Means {
  readonly run: typeof runProgram;
  readonly refuses: typeof refusesDatagram;
}

/**
 * Throws ADDRESS_IN_USE when something answers at this address: to a ping, or, where that is filtered, to the question
 * for its hardware address (ARP, RFC 826; NDP, RFC 4861), which the kernel asks before it can send one. What the kernel
 * remembers of who had it is forgotten first: it would be used, and shown, for seconds before it is doubted.
 */
export async function assertNobodyAnswers(
  address: string,
  signal: AbortSignal,
  means: Means = { run: runProgram, refuses: refusesDatagram },
): Promise<void> {
  const call = { deadlineMs: callMs, signal, okCodes: [0, 1, 2] };
  const family = isIPv6(address) ? "-6" : "-4";
  await means.run("ip", [family, "neigh", "flush", "to", address], call);
  const answers = await answersPing(address, call, means);
  const { stdout } = await means.run("ip", [family, "neigh", "show", address], call);
  if (!answers && !/ lladdr /.test(stdout)) return;
  throw new MicrocephError("ADDRESS_IN_USE", `the address ${address} is already in use on the network`, {
    data: { address },
  });
}

async function answersPing(address: string, call: RunOptions, { run, refuses }: Means): Promise<boolean> {
  try {
    return (await run("ping", ["-n", "-c", "1", "-W", `${pingSeconds}`, address], call)).exitCode === 0;
  } catch (error) {
    if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    // A small Debian has none. Any packet makes the kernel ask for the hardware address.
    return refuses(address, discardPort, pingSeconds * 1_000);
  }
}

/**
 * Whether a host says within so many milliseconds that nothing listens at this port of it (ICMP, RFC 1122 section
 * 3.2.2.1).
 */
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
    // Only a connected socket is told of the refusal. A callback of `connect` would be called without a route, too.
    socket.on("connect", () => socket.send(""));
    socket.connect(port, address);
  });
}
