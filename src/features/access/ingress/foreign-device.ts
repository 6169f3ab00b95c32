// A router can give the virtual IP to another device at any time, so the holder keeps probing for one.

import { z } from "zod";
import { canonicalAddress } from "#ids/address.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { heldVirtualIps } from "#node/member/facts/held-virtual-ips.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { deviceOf } from "#node/network/link-state.ts";
import { isFailing, specOf } from "#node/services/placed-report.ts";
import { foreignDeviceFact, hardwareAddress } from "#node/services/reach.ts";
import { runPythonTask } from "#python/task.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { ingressKind } from "./kind.ts";

/** Each probe starts a process, so probes are this rare while nothing is suspicious. */
const restMs = 60_000;
/** A laptop that wakes up with an old lease answers for a few seconds, so two probes are at least this far apart. */
const pauseMs = 8_000;
const probeTimeoutMs = 20_000;

/** A device is confirmed by its answers to two successive probes, and forgotten after two without an answer. */
export function confirmedDevice(
  known: string | undefined,
  previous: readonly string[] | undefined,
  latest: readonly string[],
): string | undefined {
  if (known !== undefined && (previous === undefined || [...previous, ...latest].includes(known)))
    return known;
  return latest.find((one) => previous?.includes(one));
}

/** A member that has found a device keeps probing after it has lost the address, so that a failover hides nothing. */
export function probeForeignDevice(member: MemberContext): Reconciler {
  const { cephNode, steadyNow } = member.deps;
  let last: { readonly vip: string; readonly at: number; readonly found: readonly string[] } | undefined;
  return {
    triggers: [],
    failureMessage: "could not check whether another device uses the virtual IP",
    run: async (signal) => {
      const { nodes } = member.document.view();
      const spec = specOf(member, ingressKind);
      const vip = spec && canonicalAddress(spec.vip);
      const published = readFact(foreignDeviceFact, nodes[member.self]);
      const known = published?.vip === vip ? published.hardwareAddress : undefined;
      const isHolder = heldVirtualIps(cephNode.deps.memory, [], 0).some(({ address }) => address === vip);
      const network = `${vip}/${spec?.prefix}`;
      const link = isHolder || known !== undefined ? cephNode.deps.interfaceIn(network) : null;
      if (published !== undefined && (link === null || known === undefined))
        member.reconcilers.report(foreignDeviceFact, null);
      if (link === null || last?.vip !== vip) last = undefined;
      const sender = addressIn(member.addressesOf(member.self), network);
      if (link === null || vip === null || sender === null) return;

      const members = namedMembers(member);
      const isSuspicious =
        known !== undefined ||
        last?.found.length !== 0 ||
        members.some(({ id, alive }) => alive && isFailing(nodes[id], ingressKind));
      if (last !== undefined && steadyNow() - last.at < (isSuspicious ? pauseMs : restMs)) return;
      const previous = last?.found;
      last = { vip, at: steadyNow(), found: known === undefined ? [] : [known] };
      const request = {
        address: vip,
        interface: deviceOf(link),
        sender,
        members: members.flatMap(({ id }) => addressIn(member.addressesOf(id), network) ?? []),
      };
      const task = { name: "host.address_probe:foreign_devices", request };
      const found = z
        .array(hardwareAddress)
        .parse(await runPythonTask(task, { deadlineMs: probeTimeoutMs, signal }));
      last = { ...last, found };
      const device = confirmedDevice(known, previous, found);
      if (device !== known)
        member.reconcilers.report(
          foreignDeviceFact,
          device === undefined ? null : { vip, hardwareAddress: device },
        );
    },
  };
}
