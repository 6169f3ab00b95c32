// A member on a thawed state directory. It has today's stores and readers, but no network and no Ceph.
import { join } from "node:path";
import { pino } from "pino";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { cephAccess } from "#control/decisions.ts";
import { features } from "#features/features.ts";
import { LifecycleRecord } from "#mesh/membership/lifecycle.ts";
import { readHardware } from "#node/duplicates/hardware.ts";
import { declarationsOf, kindsOf } from "#node/feature.ts";
import { Jobs } from "#node/jobs.ts";
import { restoreLogLevel } from "#node/log-level.ts";
import { votersOf } from "#node/member/cluster-facts.ts";
import { enforceFormat } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { documentOf, journalOf } from "#node/member/member-parts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { SecretStore } from "#node/secret-store.ts";
import { openIdentity } from "#node/startup/open-identity.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { checkStoredFormat } from "#state/store/newer-store.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

export type ThawedNode = NodeContext & { readonly cluster: MemberContext };

/** Opens the stores in the order of the daemon's start. The clock stands at `time`. */
export async function openMember(stateDir: string, time: number): Promise<ThawedNode> {
  const log = pino({}, { write: () => undefined });
  const now = (): number => time;
  checkStoredFormat(join(stateDir, "state.db"));
  const store = LocalStore.open(join(stateDir, "state.db"));
  restoreLogLevel({ log, store });
  const identity = await openIdentity(stateDir, { store, hardware: readHardware, log });
  const { current: lifecycle } = new LifecycleRecord(store);
  if (lifecycle.state !== "member") throw new Error(`the node's state is ${lifecycle.state}`);
  const { cluster: id, clusterKey: publicKey, handle } = lifecycle.certificate;
  const kinds = kindsOf(features);
  const cluster = partialMember({
    ...{ self: identity.peerId, handle },
    options: { identity, founded: null, cluster: { id, publicKey, name: lifecycle.clusterName } },
    deps: {
      ...{
        store,
        log,
        now,
        steadyNow: now,
        membership: { lifecycle },
        declarations: declarationsOf(features),
      },
      cephNode: {
        ...{ kinds, commands: null, access: cephAccess.parse(store.get("ceph/access")) },
        deps: { paths: cephPaths(stateDir) },
      },
    },
    mesh: { requireFormat: () => undefined },
    presence: { stateOf: () => "alive" },
    documentSync: { isEqualOn: () => true },
    cephView: { osds: null, maps: { pools: [] } },
    voters: () => votersOf(cluster.journal.entries()),
    publicAddress: (peer) => cluster.addressesOf(peer)[0] ?? null,
    addressesOf: (peer) => cluster.document.view().nodes[peer]?.addresses ?? [],
  });
  Object.assign(cluster, {
    journal: journalOf(cluster.options, cluster.deps),
    document: documentOf(cluster),
  });
  cluster.journal.open();
  cluster.document.open();
  enforceFormat(cluster);
  const secrets = new SecretStore(
    { store, cluster, log, steadyNow: now },
    features.flatMap((feature) => feature.secrets ?? []),
  );
  const jobs = new Jobs({ store, runners: {}, now, log, onChange: () => undefined });
  return partial<ThawedNode>({
    cluster,
    store,
    identity,
    secrets,
    jobs,
    kinds,
    log,
    now,
    settings: { stateDir },
  });
}
