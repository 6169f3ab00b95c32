import { isIP } from "node:net";
import type { RefusedClient } from "#control/services/daemon-kind.ts";

const alternatives: Readonly<Record<string, string>> = {
  SMB1: "SMB2 or SMB3",
  NTLMv1: "NTLMv2",
  LANMan: "NTLMv2",
};
/** A header with the local time, and a line of Samba's auth/auth_log.c or of packaging/smbd/refusals.c. */
const failure =
  /^\[([\d/]+ [\d:]+).*\n +Auth: .*? with \[(\w+)\] status .*? remote host \[(?:ipv\d:([\w.:]+):\d+|([\w.:]+))\]/gm;

/** The clients in the log of failed sign-ins that used a protocol that the gateway refuses, oldest first. */
export function refusalsIn(log: string): RefusedClient[] {
  return [...log.matchAll(failure)].flatMap(([, time = "", protocol = "", fromSamba, own = ""]) => {
    const [address, alternative] = [fromSamba ?? own, alternatives[protocol]];
    if (!isIP(address) || typeof alternative !== "string") return [];
    return { address, protocol, alternative, at: Date.parse(time) };
  });
}
