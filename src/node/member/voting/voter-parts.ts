import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Controller } from "#control/engine/controller.ts";
import { type MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type ClusterKey, signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdProcess, unusableEtcd } from "#state/etcd/etcd-process.ts";
import { PeerSockets } from "#state/etcd/peer-sockets.ts";
import { replaceRaftLeader } from "#state/etcd/replace-raft-leader.ts";
import { placeRestored } from "#state/etcd/snapshot.ts";
import { Decider } from "#state/journal/decider.ts";
import { JournalFeed } from "#state/journal/journal-feed.ts";
import { headKey } from "#state/journal/keys.ts";
import { restoreEtcd } from "#state/journal/restore-etcd.ts";
import { sealDomain } from "#state/journal/seals.ts";
import { LeaseKeeper } from "#state/lease/lease-keeper.ts";
import { votersAndLearners } from "../cluster-facts.ts";
import { VoterControl, votersAmong } from "../leading/voter-control.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";
import { forceNewCluster } from "../recovery/force-new-cluster.ts";
import { recoveryRequestOf } from "../recovery/recovery.ts";
import type { OwnEtcd } from "../recovery/survivor-plan.ts";
import { EtcdAudit } from "./etcd-audit.ts";
import { hasOtherLiveVoter } from "./other-voter.ts";
import { recordKey, type VoterRecord } from "./voter-record.ts";

/** The components that run while a member is a voter. */
export interface VoterParts {
  readonly etcd: EtcdProcess;
  readonly sockets: PeerSockets;
  readonly client: EtcdClient;
  readonly lease: LeaseKeeper;
  readonly feed: JournalFeed;
  readonly decider: Decider<ClusterKey>;
  readonly control: VoterControl;
  readonly controller: Controller;
  readonly audit: EtcdAudit;
  /** Starts a Raft election at once if the voter that has failed or left was the Raft leader. */
  readonly electWithout: (gone: Handle) => void;
  /** Removes the event listeners that connect these components. */
  readonly undo: () => void;
}

interface VoterHooks {
  /** Called with the object that manages the etcd process, before etcd is started. */
  readonly onEtcd: (etcd: EtcdProcess) => void;
  /** Called when the running etcd has exited permanently, because it lost its data or was removed. */
  readonly onLost: (error: MicrocephError) => void;
  /** Called when the audit of etcd has found new damage, or its findings have otherwise changed. */
  readonly onAudit: () => void;
  readonly wake: () => void;
}

const tunnelService = "etcd-peer";
const electionTimeoutMs = 60_000;
/** The timeout for requests that the local etcd can answer without the other voters. */
const ownMs = 2_000;

/**
 * Starts this voter's etcd, and creates the components that use it. The caller starts the feed, the lease
 * keeper and the controller.
 */
export async function openParts(
  runtime: MemberContext,
  record: VoterRecord,
  hooks: VoterHooks,
): Promise<VoterParts> {
  const { mesh, deps, options, handle } = runtime;
  const { log } = deps;
  const dir = join(options.settings.stateDir, "etcd");
  await prepareData(runtime, record, dir);
  const peers = record.members.map((member) => ({ name: member.handle }));
  const etcd = new EtcdProcess(
    { dir, name: handle, peers, mode: record.mode, token: options.cluster.id },
    { log },
  );
  hooks.onEtcd(etcd);
  const sockets = new PeerSockets(
    { dir, self: handle },
    {
      openTunnel: (peer, signal) => mesh.openTunnel(peer, tunnelService, signal),
      isVoter: (peer) => otherVoters(runtime).some((voter) => voter.peer === peer),
      log,
    },
  );
  // etcd needs a socket for each member that was a voter when this node became a voter (`record.members`), and for each
  // voter that was added later.
  await sockets.start([...record.members, ...otherVoters(runtime)]);
  const closeTunnel = mesh.offerTunnel(tunnelService, (from) => sockets.connectOwn(from));
  const client = new EtcdClient({ socketPath: etcd.clientSocket });
  try {
    await etcd.start();
    await restoreAfterRollback(runtime, record, client).catch(async (error: unknown) => {
      await etcd.stop();
      throw error;
    });
  } catch (error) {
    closeTunnel();
    await sockets.stop();
    throw error;
  }
  const lease = new LeaseKeeper(
    { self: runtime.self, ttlSeconds: options.settings.leaseTtlSeconds },
    { etcd: client, now: () => performance.now(), mayLead: () => audit.mayLead, log },
  );
  // A leader whose disk is full resigns. Its etcd may keep running in preallocated space, but the leader makes its
  // plans from its local copy of the journal, and that copy can no longer be updated.
  const onFull = (): void => {
    if (hasOtherLiveVoter(runtime)) lease.resign();
  };
  const feed = new JournalFeed({ etcd: client, copy: runtime.journal, onFull, log });
  const decider = new Decider<ClusterKey>(
    { cluster: options.cluster.id, generation: record.generation ?? 1 },
    {
      etcd: client,
      lease,
      copy: runtime.journal,
      clusterKey: () => control.keys.key(),
      sign: signWithClusterKey,
      seal: async (text) => {
        const { successor } = await control.keys.read();
        return successor === undefined ? null : signWithClusterKey(successor, sealDomain, text);
      },
      now: deps.now,
      log,
    },
  );
  /** Opens a socket for every other voter and learner. */
  const updateVoterSockets = (): Promise<void> => sockets.setVoters(otherVoters(runtime));
  const electWithout = (gone: Handle): void => {
    replaceRaftLeader(gone, {
      etcd: client,
      campaign: (member) => etcd.campaign(member),
      isAlive: (voter) =>
        otherVoters(runtime).some(
          (other) => other.handle === voter && runtime.presence.stateOf(other.peer) === "alive",
        ),
      sleep: (ms) => sleep(ms, undefined, { ref: false }),
    }).catch((error: unknown) =>
      log.debug(
        { error: messageOf(error) },
        "could not start etcd's election early; etcd starts it by itself",
      ),
    );
  };
  const onKey = hooks.wake;
  const isIntact = (): Promise<boolean> => audit.checkAll();
  const control: VoterControl = new VoterControl(runtime, {
    decider,
    lease,
    client,
    updateVoterSockets,
    onRemoved: electWithout,
    onKey,
    isIntact,
  });
  const audit: EtcdAudit = new EtcdAudit(runtime, {
    etcd: client,
    keys: control.keys,
    resign: () => lease.resign(),
    onChange: hooks.onAudit,
  });
  const controller = control.controller();
  const undo = [
    closeTunnel,
    etcd.onExit(({ cause, logLines }) => {
      if (cause === "data-lost" || cause === "removed") hooks.onLost(unusableEtcd(cause, logLines));
    }),
    lease.on("taken", () => {
      runtime.quorum.refresh();
      controller.wake();
    }),
    lease.on("lost", () => {
      controller.leaseLost();
      runtime.quorum.refresh();
    }),
    lease.on("holder", () => runtime.quorum.refresh()),
    // The event `shaky` means that the lease may have expired: it was not renewed for half a TTL, or the clock has
    // jumped. The controller treats this as a lost lease and aborts its running work, which must have ended before the
    // controller plans again.
    lease.on("shaky", () => controller.leaseLost()),
    lease.on("steady", () => controller.wake()),
    runtime.journal.on("change", () => {
      updateVoterSockets().catch((error) =>
        log.warn(
          { error: messageOf(error) },
          "could not update the sockets that connect etcd to the other voters",
        ),
      );
    }),
  ];
  return {
    ...{ etcd, sockets, client, lease, feed, decider, control, controller, audit, electWithout },
    undo: () => {
      for (const end of undo) end();
    },
  };
}

export async function ownEtcd({ journal }: KnowsMembers, client: EtcdClient): Promise<OwnEtcd> {
  const call = { deadlineMs: ownMs };
  const [{ term, member, leader }, members] = await Promise.all([
    client.status(call),
    client.memberList(call),
  ]);
  return { voters: votersAmong(members, journal.members()), term, leads: member === leader };
}

/**
 * Prepares etcd's data directory before etcd starts. Completes a restore from a backup, or a recovery, if the
 * `VoterRecord` marks one as pending.
 */
async function prepareData(runtime: MemberContext, record: VoterRecord, dir: string): Promise<void> {
  const { store } = runtime.deps;
  await mkdir(dir, { recursive: true, mode: 0o700 });
  if (record.restored === true) {
    await placeRestored(dir);
    const { restored: _done, ...placed } = record;
    store.put(recordKey, placed as unknown as Json);
  }
  if (record.alone === true) {
    await forceNewCluster(runtime);
    const { alone: _done, ...parted } = record;
    store.put(recordKey, parted as unknown as Json);
  }
}

/**
 * If a recovery from a rollback is pending, restores the journal in etcd from this node's local copy. This runs before
 * the lease keeper and the controller start, so nothing else writes to etcd meanwhile.
 */
async function restoreAfterRollback(
  runtime: Pick<MemberContext, "deps" | "journal" | "options">,
  record: VoterRecord,
  client: EtcdClient,
): Promise<void> {
  const request = recoveryRequestOf(runtime);
  if (!request?.fromCopy || (record.generation ?? 1) < request.generation) return;
  await client.range(headKey, { deadlineMs: electionTimeoutMs });
  const records = runtime.journal.records(0, Number.MAX_SAFE_INTEGER);
  await restoreEtcd(client, records, { cluster: runtime.options.cluster.id, generation: request.generation });
}

function otherVoters({ journal, self }: KnowsMembers): { readonly peer: PeerId; readonly handle: Handle }[] {
  const voters = new Set(votersAndLearners(journal.entries()));
  return [...journal.members()]
    .filter(([peer]) => peer !== self && voters.has(peer))
    .map(([peer, member]) => ({ peer, handle: member.handle }));
}
