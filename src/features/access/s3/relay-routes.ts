import { isIPv6 } from "node:net";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { relayPort } from "./relay-config.ts";

const deadlineMs = 20_000;
const table = `table ${relayPort}`;
/** systemd-networkd deletes the rules and routes of other programs, unless they have this protocol. */
const protocol = "protocol kernel";
/** Our rule must precede any VPN's rules. Tailscale's first rule has the priority 5210. */
const priority = 73;

/**
 * Routes what the gateway sends from its ports at a loopback address to the relay, although those packets are addressed
 * to the client (Linux, Documentation/networking/tproxy.rst). Idempotent. Throws PROGRAM_FAILED.
 */
export async function addRelayRoutes(
  deps: Pick<DaemonDeps, "run">,
  loopback: string,
  ports: readonly number[],
): Promise<void> {
  const family = isIPv6(loopback) ? "-6" : "-4";
  const route = `${family} route replace local default dev lo ${table} ${protocol}`;
  await deps.run("ip", route.split(" "), { deadlineMs });
  for (const port of ports) {
    const rule = `${family} rule add priority ${priority} from ${loopback} iif lo ipproto 6 sport ${port} ${table} ${protocol}`;
    const { exitCode, stderr } = await deps.run("ip", rule.split(" "), { deadlineMs, okCodes: [0, 2] });
    if (exitCode !== 0 && !stderr.includes("File exists"))
      throw new MicrocephError("PROGRAM_FAILED", `could not add a routing rule: ${stderr}`);
  }
}

/** Idempotent. `ip` fails if the table or the address family does not exist. */
export async function removeRelayRoutes(deps: Pick<DaemonDeps, "run">): Promise<void> {
  for (const objects of ["-4 rule", "-6 rule", "-4 route", "-6 route"])
    await deps.run("ip", `${objects} flush ${table}`.split(" "), { deadlineMs, okCodes: [0, 1, 2] });
}
