import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { verifyCertificate, verifyTombstone } from "#mesh/identity/certificate.ts";
import { verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { DocumentStore } from "#state/document/document-store.ts";
import { DocumentSync } from "#state/document/document-sync.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { JournalSync } from "#state/journal/journal-sync.ts";
import { EventRelay } from "../events/event-relay.ts";
import { nodeSigner, nodeVerifier } from "../node-signature.ts";
import { CertificateRenewal } from "./admission/certificate-renewal.ts";
import { trustedSealKeyOf } from "./admission/member-certificate.ts";
import { hasLostVoterRole, keyInUse } from "./cluster-facts.ts";
import type { ClusterDeps, ClusterOptions, MemberContext } from "./member-context.ts";
import { leavingNow } from "./member-labels.ts";
import type { HasClocks, KnowsMembers } from "./member-roles.ts";
import { MonitorWatch } from "./monitors/monitor-watch.ts";
import { methods } from "./network/member-rpc.ts";
import { putRecoveryRequest, recoveryRequestOf } from "./recovery/recovery.ts";
import { Survivor } from "./recovery/survivor.ts";
import { QuorumView, type QuorumViewDeps } from "./voting/quorum-view.ts";
import type { Voter } from "./voting/voter.ts";

/**
 * The timeouts for requests to other members: `rpcMs` for an answer from memory, and `pullMs` for an answer
 * that must be fetched first.
 */
export const rpcMs = 2_000;
export const pullMs = 5_000;
/**
 * The RPC options for requests that fetch updates for this member's copy of shared data, such as the journal. These
 * requests are safe to deliver late or more than once.
 */
const pull = { deadlineMs: pullMs, mayArriveLate: true };

/** Creates this member's copy of the journal. */
export function journalOf({ cluster }: ClusterOptions, { store, membership, log }: ClusterDeps): JournalCopy {
  return new JournalCopy(
    { cluster: cluster.id, clusterKey: cluster.publicKey },
    {
      store,
      verify: verifyWithClusterKey,
      proofs: {
        certificate: (value) => verifyCertificate(value, { cluster: cluster.id }),
        tombstone: (value) => verifyTombstone(value, { cluster: cluster.id }),
      },
      trustedSealKey: () => {
        const { lifecycle } = membership;
        return lifecycle.state === "member" ? trustedSealKeyOf(lifecycle.certificate) : null;
      },
      log,
    },
  );
}

export function journalSyncOf(member: MemberContext): JournalSync {
  const { journal, mesh, deps } = member;
  return new JournalSync(
    {},
    {
      copy: journal,
      request: (peer, body, signal) => mesh.request(peer, methods.journalPull, body, { ...pull, signal }),
      connected: () => mesh.connected(),
      isVoter: (peer) => member.voters().includes(peer),
      votes: () => member.voter.votes,
      publishHead: (head) => {
        mesh.publish("journal", { ...head }).catch(() => undefined);
      },
      log: deps.log,
    },
  );
}

export function documentOf(member: MemberContext): DocumentStore {
  const { self, options, deps } = member;
  const { store, now, log, declarations } = deps;
  return new DocumentStore(
    { self, cluster: options.cluster.id, refetch: options.founded === null, ...declarations },
    {
      ...{ store, now, log, sign: nodeSigner(options.identity), verify: nodeVerifier() },
      isEverywhere: () =>
        member.documentSync.isEqualOn([...member.journal.members().keys()].filter((peer) => peer !== self)),
      onAbort: (error) => {
        log.fatal(
          { error: messageOf(error) },
          "the library that holds the cluster's shared configuration has aborted",
        );
        // Exiting is safe: all data is on disk, and the service manager starts the daemon again.
        process.exit(1);
      },
    },
  );
}

/** `trustedPeers` returns the members whose changes are accepted. */
export function documentSyncOf(
  { document, mesh, deps }: Pick<MemberContext, "deps" | "document" | "mesh">,
  trustedPeers: () => PeerId[],
): DocumentSync {
  return new DocumentSync({
    document,
    request: (peer, body, signal) => mesh.request(peer, methods.documentSync, body, { ...pull, signal }),
    connected: trustedPeers,
    publishHeads: (heads) => mesh.publish("heads", heads),
    log: deps.log,
    now: deps.steadyNow,
    random: Math.random,
  });
}

export function quorumOf(
  member: HasClocks & Pick<MemberContext, "mesh" | "self" | "voters">,
  voter: Voter,
  onChange: QuorumViewDeps["onChange"],
): QuorumView {
  const { self, mesh, deps } = member;
  return new QuorumView({
    self,
    voters: () => member.voters(),
    readLease: (signal) => voter.readLease(signal),
    isVoter: () => voter.votes,
    ask: (peer, signal) =>
      mesh.request(peer, methods.quorum, null, { deadlineMs: rpcMs, signal, mayArriveLate: true }),
    isReachable: (peer) => mesh.reaches(peer),
    isLinked: (peer) => mesh.connected().includes(peer),
    now: deps.now,
    onChange,
  });
}

export function relayOf({ mesh, deps }: Pick<MemberContext, "deps" | "mesh">): EventRelay {
  return new EventRelay({
    events: deps.events,
    publish: (body) => mesh.publish("events", body),
    pull: (peer, body, signal) => mesh.request(peer, methods.eventsPull, body, { ...pull, signal }),
    log: deps.log,
  });
}

export function monitorWatchOf(member: KnowsMembers & HasClocks): MonitorWatch {
  const { journal, deps } = member;
  return new MonitorWatch({
    entries: () => journal.entries(),
    staying: () => {
      const leaving = leavingNow(member);
      return [...journal.members().keys()].filter((peer) => leaving(peer) === null).length;
    },
    now: deps.steadyNow,
  });
}

/** Creates the component that renews this member's certificate. */
export function renewalOf(member: MemberContext): CertificateRenewal {
  const { self, mesh, deps } = member;
  const { membership, now, log } = deps;
  return new CertificateRenewal({
    own: () => {
      const { lifecycle } = membership;
      return lifecycle.state === "member" ? lifecycle.certificate : null;
    },
    keyInUse: () => keyInUse(member),
    voters: () => member.voters().filter((peer) => peer === self || mesh.reaches(peer)),
    ask: async (voter, signal) =>
      voter === self
        ? { certificate: { ...(await member.voter.certify(voter, signal)) } }
        : mesh.request(voter, methods.certificate, null, { deadlineMs: pullMs, signal }),
    renewed: (certificate) => membership.renewed(certificate),
    now,
    log,
  });
}

/** Creates the component that lets the survivor of two voters continue alone. */
export function survivorOf(member: MemberContext, voter: Voter): Survivor {
  const { self, mesh, journal, deps } = member;
  return new Survivor({
    self,
    // Report no etcd while a recovery request is already stored, for example by an operator. That keeps `Survivor` from
    // starting an automatic recovery as well.
    etcd: async () => (recoveryRequestOf(member) === null ? voter.etcd() : null),
    hasQuorum: () => member.quorum.report().ok,
    members: (): PeerId[] => [...journal.members().keys()],
    isGone: (peer) => member.isGone(peer),
    leavingPartner: () => {
      if (!voter.votes || !member.voters().includes(self) || recoveryRequestOf(member) !== null) return null;
      const [other, third] = member.voters().filter((peer) => peer !== self);
      const isLeaving = other !== undefined && hasLostVoterRole(journal.entries(), other);
      return isLeaving && third === undefined ? other : null;
    },
    generation: () => journal.head()?.generation ?? 1,
    ask: (peer, body, signal) => mesh.request(peer, methods.survivor, body, { deadlineMs: rpcMs, signal }),
    continueAlone: async ({ generation, lost, agreed, isStill }) => {
      const request = { generation, lost: lost === null ? [] : [lost], agreed };
      const remember = (): void => putRecoveryRequest(deps.store, request);
      await voter.recover(generation, { isStill, remember });
      member.wake("recovery");
    },
    now: deps.steadyNow,
    log: deps.log,
  });
}
