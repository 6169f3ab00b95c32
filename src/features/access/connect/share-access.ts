import type { Condition } from "../../../api/contract/health.ts";
import { info, warning } from "../../monitoring/status/condition.ts";
import type { ShareSettings } from "../shares/share-schema.ts";
import type { ClientRecord } from "./records.ts";

type Client = Pick<ClientRecord, "name" | "kind" | "fs" | "confined" | "chosen">;
type Shares = readonly Pick<ShareSettings, "name" | "fs">[];

/** A key without a namespace can read and write all data objects of its file system, even if it has a folder. */
export function reachesAllOf({ fs, confined }: Client, fileSystem: string): boolean {
  return fs === fileSystem && !confined;
}

/** The names of the shares that a client's key can reach, bypassing their users and client lists. */
export function reachableShares(client: Client, shares: Shares): string[] {
  return shares.filter(({ fs }) => reachesAllOf(client, fs)).map(({ name }) => name);
}

export function narrowCommand({ kind, name }: Pick<Client, "kind" | "name">): string {
  return `microceph connect ${kind} ${name} --narrow`;
}

/** Null if the key reaches no share. */
export function exposureText(client: Client, all: Shares): string | null {
  const shares = reachableShares(client, all);
  if (shares.length === 0) return null;
  const more = shares.length > 5 ? ` and ${shares.length - 5} more` : "";
  const accept = `If you want that, run \`microceph connect ${client.kind} ${client.name} --fs ${client.fs}\`. `;
  return `the key of the client ${client.name} can read and change these shares without a password: ${shares.slice(0, 5).join(", ")}${more}. ${client.chosen ? "" : accept}To give the client a separate folder instead of its present files, run: ${narrowCommand(client)}`;
}

/** A key that the operator has chosen gets only a notice. */
export function shareAccessConditions(clients: readonly Client[], shares: Shares): Condition[] {
  return clients.flatMap((client) => {
    const text = exposureText(client, shares);
    return text === null ? [] : (client.chosen ? info : warning)("CLIENT_REACHES_SHARES", text);
  });
}
