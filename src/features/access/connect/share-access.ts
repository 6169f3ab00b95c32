import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { commandOf, remedy } from "#health/remedies.ts";
import { mayRun, run, say } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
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
  return commandOf(remedy("narrowClient", { kind, name }));
}

const reachesShares = defineCondition<Client & { readonly shares: readonly string[] }>({
  code: "CLIENT_REACHES_SHARES",
  // A key that the operator has chosen gets only a notice.
  severity: ({ chosen }) => (chosen ? "info" : "warning"),
  problem: ({ name, shares }) =>
    say`the key of the client ${name} can read and change these shares without a password: ${shortList(shares, 5)}`,
  advice: ({ kind, name, fs, chosen }) => {
    const accept = chosen
      ? ""
      : say`If you want that, ${mayRun("widenClient", { kind, name, fs: fs ?? "" })}. `;
    return say`${accept}To give the client a separate folder instead of its present files, ${run("narrowClient", { kind, name })}`;
  },
});

/** Null if the key reaches no share. */
export function exposureText(client: Client, all: Shares): string | null {
  return shareAccessConditions([client], all)[0]?.text ?? null;
}

export function shareAccessConditions(clients: readonly Client[], all: Shares): Condition[] {
  return clients.flatMap((client) => {
    const shares = reachableShares(client, all);
    return shares.length === 0 ? [] : reachesShares.raise({ ...client, shares });
  });
}
