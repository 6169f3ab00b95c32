import type { Condition } from "../../../api/contract/health.ts";
import type { HeldVirtualIp } from "../../../state/document/cluster-document.ts";
import { fault } from "../../monitoring/status/condition.ts";

export interface VirtualIpHolder {
  readonly name: string;
  readonly virtualIps: readonly HeldVirtualIp[];
}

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
    const text = `${names.join(" and ")} hold the virtual IP ${address} at the same time, so connections to it can break; allow VRRP (IP protocol 112, multicast) between these hosts in their firewalls and switches`;
    return [fault("VIRTUAL_IP_CONFLICT", text)];
  });
}
