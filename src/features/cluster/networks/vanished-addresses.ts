import type { PublishedAddress } from "#ceph/command/published-addresses.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { osdName, run, say, type Text } from "#health/text.ts";
import { addressIn } from "#node/network/interface-facts.ts";

/** An online member. */
export interface DaemonHost {
  readonly member: MemberRef;
  readonly handle: string;
  readonly addresses: readonly string[];
  /** The numbers of its running OSDs. */
  readonly osds: readonly number[];
}

type Vanished = PublishedAddress & { readonly member: MemberRef };

const titles = { mon: "the monitor", mgr: "the manager", mds: "the metadata server" } as const;

const addressGone = defineCondition<Vanished>({
  code: "DAEMON_ADDRESS_GONE",
  severity: "warning",
  healthCheck: "a daemon listens at an address that its host no longer has",
  subject: ({ member, type, id }) => ({ member, daemon: `${type}.${id}` }),
  problem: ({ member, type, id, address }) =>
    say`${type === "osd" ? osdName(Number(id)) : titles[type]} on ${member.name} is unreachable, because it listens at ${hostOf(address)} and ${member.name} no longer has that address`,
  advice: adviceFor,
});

function adviceFor({ member, type, id }: Vanished): Text {
  // A monitor takes its address from the monitor map, so a restart cannot move it.
  if (type === "mon")
    return say`The cluster moves the monitor automatically. If that takes more than two minutes, ${run("explain", { subject: "mon" })}`;
  const restart =
    type === "osd"
      ? run("restartDisk", { osd: Number(id) })
      : run("restartService", { service: type, member });
  return say`if this lasts longer than a minute, ${restart}`;
}

/**
 * One condition for each daemon whose host has replaced the daemon's published address. Ceph does not notice this,
 * because the daemon still opens connections and sends its beacons. A host without any address in the daemon's network
 * is left out, because the daemon could not move there.
 */
export function vanishedAddresses(
  published: readonly PublishedAddress[],
  hosts: readonly DaemonHost[],
  {
    publicNetwork,
    clusterNetwork,
  }: { readonly publicNetwork: string; readonly clusterNetwork: string | null },
): Condition[] {
  const found = new Map<string, Condition>();
  for (const daemon of published) {
    const { type, id } = daemon;
    const address = hostOf(daemon.address);
    const host = hosts.find(({ handle, osds }) =>
      type === "osd" ? osds.includes(Number(id)) : handle === id,
    );
    if (host === undefined || host.addresses.includes(address)) continue;
    const isInCluster =
      type === "osd" && clusterNetwork !== null && addressIn([address], clusterNetwork) !== null;
    if (addressIn(host.addresses, isInCluster ? clusterNetwork : publicNetwork) === null) continue;
    found.set(`${type}.${id}`, addressGone.raise({ ...daemon, member: host.member }));
  }
  return [...found.values()];
}
