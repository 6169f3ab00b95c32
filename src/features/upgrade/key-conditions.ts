import { type KeyedMember, olderClients } from "../../ceph/plan/key-renewal.ts";
import { warning } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";

/** Who is named; more are counted. */
const named = 5;

/** For whom Ceph accepts keys of the older kind, and how that ends. `older`: who has one, where Ceph complains of them. */
export function keyConditions(
  older: readonly string[],
  daemons: readonly Pick<KeyedMember, "entity">[],
): Condition[] {
  const clients = olderClients({ older, daemons });
  const ours = older.length - clients.length;
  const condition = (text: string): Condition => warning("OLDER_KEYS", text);
  if (ours > 0 || clients.length === 0) {
    const who = ours === 0 ? "Ceph accepts keys" : `${ours} of the cluster's own keys are`;
    return [condition(`${who} of a kind that can be broken (CVE-2025-30156): microceph cluster upgrade run`)];
  }
  const rest = clients.length - named;
  const list = `${clients.slice(0, named).join(", ")}${rest > 0 ? ` and ${rest} more` : ""}`;
  return [
    condition(
      `Ceph accepts keys of a kind that can be broken (CVE-2025-30156) for the sake of ${list}: microceph client rekey NAME gives one another, microceph cluster upgrade run --yes all of them`,
    ),
  ];
}
