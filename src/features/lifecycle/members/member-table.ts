import type { Table } from "../../../cli/render/table.ts";
import { naturally, presenceText } from "../../../cli/render/words.ts";
import type { ClusterMember } from "./contract.ts";

/** `microceph cluster list`. */
export function clusterTable(members: readonly ClusterMember[]): Table {
  return {
    header: ["NAME", "ADDRESS", "ROLE", "FINGERPRINT", "STATUS", "PRESENCE", "LAST SEEN"],
    spare: ["LAST SEEN", "FINGERPRINT"],
    rows: [...members]
      .sort((a, b) => naturally(a.name, b.name))
      .map(({ name, address, role, fingerprint, status, last_heartbeat, ...member }) => [
        ...[name, address, role, fingerprint, status],
        presenceText(member),
        last_heartbeat === null ? "never" : last_heartbeat.replace(/\.\d+Z$/, "Z"),
      ]),
  };
}
