import type { PeerId } from "../../ids/ids.ts";
import { addressIn } from "../../node/interface-facts.ts";
import { fsidOf } from "../../node/member/cluster-facts.ts";
import type { NodeContext } from "../../node/node-context.ts";
import type { MeshStatus } from "../mesh/contract.ts";
import { warning } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";

/** Members whose daemons nobody reaches. */
export function networkConditions({ cluster }: NodeContext, { members }: MeshStatus): Condition[] {
  if (cluster === null || fsidOf(cluster.journal.entries()) === null) return [];
  const network = cluster.publicNetwork();
  return members.flatMap(({ id, name, presence }): Condition[] => {
    const addresses = cluster.addressesOf(id as PeerId);
    if (network === null || presence === "failed" || addresses.length === 0) return [];
    if (addressIn(addresses, network) !== null) return [];
    const text = `${name} has no address in Ceph's public network ${network} (it has ${addresses.join(", ")}), so its daemons are unreachable; to add its subnet, run: microceph cluster network set --public ${network},SUBNET`;
    return [warning("OUTSIDE_PUBLIC_NETWORK", text)];
  });
}
