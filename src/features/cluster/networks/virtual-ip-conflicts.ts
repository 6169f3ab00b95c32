import { type Condition, defineCondition } from "../../../health/condition.ts";
import { say } from "../../../health/text.ts";
import type { HeldVirtualIp } from "../../../state/document/cluster-document.ts";

export interface VirtualIpHolder {
  readonly name: string;
  readonly virtualIps: readonly HeldVirtualIp[];
}

const conflict = defineCondition<{ names: readonly string[]; address: string }>({
  code: "VIRTUAL_IP_CONFLICT",
  severity: "error",
  problem: ({ names, address }) =>
    say`${names.join(" and ")} hold the virtual IP ${address} at the same time, so connections to it can break`,
  advice: say`allow VRRP (IP protocol 112, multicast) between these {hosts|nodes} in their firewalls and switches`,
});

/** Members publish their addresses every ten seconds, so after a failover two of them briefly list the same one. */
const overlapMs = 20_000;

/** Virtual IPs that several online members hold at once, because they do not receive each other's VRRP packets. */
export function virtualIpConflicts(online: readonly VirtualIpHolder[], now: number): Condition[] {
  const lasting = online.flatMap(({ name, virtualIps }) =>
    virtualIps.flatMap(({ address, since }) =>
      Math.abs(now - Date.parse(since)) >= overlapMs ? [{ name, address }] : [],
    ),
  );
  return [...Map.groupBy(lasting, ({ address }) => address)].flatMap(([address, holders]) => {
    if (holders.length < 2) return [];
    const names = holders.map(({ name }) => name).sort();
    return conflict.raise({ names, address });
  });
}
