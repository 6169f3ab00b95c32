import { randomUUID } from "node:crypto";
import { z } from "zod";
import { bootstrapBody, bootstrapPayload, kinds, lanes } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import { bootstrapOf, cephOrigin, foundKind, originOf } from "#control/monitors/origin.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { certificateLifetimeMs, signCertificate } from "#mesh/identity/certificate.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import { foundingAdmission } from "#state/document/admission-policy.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";
import type { Decider } from "#state/journal/decider.ts";
import { admitKind } from "#state/journal/members.ts";
import { newestFormat } from "#version/formats.ts";
import { contactsOf } from "./admission/lobby-answers.ts";
import { type FoundBody, foundingOf } from "./cluster-facts.ts";
import { formatSetting, foundingFormat } from "./formats/format-plan.ts";
import type { MemberContext } from "./member-context.ts";
import type { HasClocks, KnowsAddresses, KnowsMembers } from "./member-roles.ts";

/** Name of the secret that holds the cluster's private key. */
export const clusterKeySecret = "cluster-key";
/** Name of the secret that holds the keys of `client.admin` and `mon.`. */
export const cephSecret = "ceph";

/** The store key for the operator's bootstrap options other than the public network. */
export const foundingRequestKey = "founding-wish";
const foundingRequest = z.object({
  monIp: z.string().nullable(),
  clusterNetwork: z.string().nullable(),
  v2Only: z.boolean().default(false),
  origin: cephOrigin.optional(),
  /** The keys of an adopted Ceph. */
  secrets: bootstrapPayload.optional(),
});

const firstMonitor = bootstrapBody
  .pick({ address: true, publicNetwork: true, clusterNetwork: true, olderCipher: true })
  .extend({ peer: z.custom<PeerId>(isPeerId), v2Only: z.boolean() });
export type FirstMonitor = z.infer<typeof firstMonitor>;
/**
 * If the cluster was created without Ceph, this document entry names the member that bootstraps Ceph later, and the
 * bootstrap options.
 */
export const firstMonitorEntry = new EntryKind<FirstMonitor>({
  key: "first-monitor",
  schema: firstMonitor,
  merge: wholeValue(),
  title: () => "the member that bootstraps Ceph",
});

function specOf(runtime: Pick<MemberContext, "deps">): z.infer<typeof foundingRequest> {
  const stored = foundingRequest.safeParse(runtime.deps.store.get(foundingRequestKey));
  return stored.success ? stored.data : { monIp: null, clusterNetwork: null, v2Only: false };
}

/**
 * The planner for the founder's first steps. The founder stores the cluster's key in etcd, and records the cluster's
 * creation and its own admission in the journal. `bootstrapPlanner` then bootstraps Ceph. Each step is recorded, so
 * after a crash this planner continues where it stopped.
 */
export function genesisPlanner(
  runtime: MemberContext,
  decider: Decider<ClusterKey>,
  key: () => ClusterKey,
): Planner {
  const { founded, cluster } = runtime.options;

  return async (signal, epoch) => {
    if (founded === null) return [];
    if (foundingOf(runtime.journal.entries()) === null) {
      // Store the cluster's signing key before writing the first journal record. In the other order, a crash in between
      // could leave a journal without its signing key, and no record could ever be added to it.
      const { id, publicKey, privateKey } = key();
      await decider.ensureSecret(clusterKeySecret, () => ({ id, publicKey, privateKey }));
      const { secrets } = specOf(runtime);
      if (secrets !== undefined) await decider.ensureSecret(cephSecret, () => secrets);
      // Write `--hold-format` to the document first. Otherwise the leader could switch to a newer format at once.
      const { holdFormat } = runtime.options.settings;
      if (holdFormat !== undefined) runtime.document.setSetting(formatSetting, String(holdFormat));
      for (const initialize of runtime.deps.onFounding ?? []) initialize(runtime);
      const format = firstFormat(runtime, founded.acceptors);
      const body: FoundBody = {
        founder: runtime.self,
        name: cluster.name,
        publicNetwork: founded.publicNetwork,
        clusterNetwork: specOf(runtime).clusterNetwork,
        v2Only: specOf(runtime).v2Only,
        acceptors: founded.acceptors,
        announcesName: true,
      };
      const reason =
        founded.acceptors.length === 0
          ? "requested by an operator"
          : "created automatically by new nodes that discovered each other";
      const draft = {
        kind: foundKind,
        body: { ...body, acceptors: [...body.acceptors], format, ...specOf(runtime).origin } as Json,
        agent: null,
        reason,
      };
      await decider.open(draft, { epoch });
    }
    // Close the decision that creates the cluster. This is done outside the block above, because an earlier run may
    // have opened the decision and then crashed.
    const founding = runtime.journal.openEntries().find(({ kind }) => kind === foundKind);
    if (founding !== undefined) await decider.close(founding.id, "done", { reason: "founded" });
    if (signal.aborted) return [];
    if (!runtime.journal.members().has(runtime.self)) await admitSelf(runtime, decider, key(), epoch);
    const own = runtime.journal.members().get(runtime.self);
    if (own === undefined) return [];
    const { membership } = runtime.deps;
    if (membership.lifecycle.state === "member") return [];
    membership.admitted({
      certificate: own.certificate,
      clusterName: cluster.name,
      contacts: contactsOf(runtime),
    });
    // Run the planners again. The planners for Ceph's bootstrap and for the admission of other nodes do nothing until
    // the founder is a member, and they may have run just before this step.
    runtime.wake("admitted");
    return [];
  };
}

/**
 * Proposes Ceph's bootstrap, once. This planner runs on any leader, because the founder may have stopped before it
 * proposed the bootstrap. On the founder, this planner also writes the initial admission mode to the document.
 */
export function bootstrapPlanner(runtime: MemberContext): Planner {
  return async () => {
    const founding = foundingOf(runtime.journal.entries());
    if (founding === null || runtime.deps.membership.lifecycle.state !== "member") return [];
    if (founding.founder === runtime.self) openInitialAdmission(runtime);
    return bootstrapProposal(runtime);
  };
}

/** Chooses the new cluster's format. */
function firstFormat(
  { deps, options }: Pick<MemberContext, "deps" | "options">,
  acceptors: readonly PeerId[],
): number {
  const seen = deps.membership.neighbours();
  const supported = acceptors.map((acceptor) => seen.find(({ peer }) => peer === acceptor)?.format);
  return foundingFormat([newestFormat, ...supported], options.settings.holdFormat);
}

async function admitSelf(
  runtime: KnowsMembers & HasClocks & Pick<MemberContext, "journal" | "options">,
  decider: Decider<ClusterKey>,
  key: ClusterKey,
  epoch: number,
): Promise<void> {
  const pending = runtime.journal
    .openEntries()
    .find(({ kind, body }) => kind === admitKind && fieldsOf(body).peer === runtime.self);
  const body = { peer: runtime.self, name: runtime.options.settings.name, handle: runtime.handle };
  const draft = { kind: admitKind, body, agent: null, reason: "this node created the cluster" };
  const entry = pending ?? (await decider.open(draft, { epoch }));
  const { generation, revision } = entry.openedNumber;
  const until = runtime.deps.now() + certificateLifetimeMs;
  const certificate = signCertificate(
    { peer: runtime.self, handle: runtime.handle, generation, decision: revision, until },
    key,
  );
  await decider.close(entry.id, "done", {
    result: { certificate: { ...certificate } },
    reason: `${runtime.handle} is a member`,
  });
}

/**
 * Sets the initial admission mode. Unless `--admission` says otherwise, a new cluster admits every fresh node
 * automatically during its founding period. A host-local cluster requires approval, because it has data when it reaches a network.
 */
function openInitialAdmission(
  runtime: HasClocks & Pick<MemberContext, "document" | "options" | "publicNetwork">,
): void {
  if (runtime.document.view().admission.specs.length > 0) return;
  const mode =
    runtime.options.settings.admission ?? (isHostLocal(runtime.publicNetwork()) ? "approve" : "auto");
  const until = mode === "auto" ? foundingAdmission(runtime.deps.now()).until : null;
  runtime.document.setAdmission(mode, until);
}

function bootstrapProposal(
  runtime: KnowsMembers & KnowsAddresses & Pick<MemberContext, "deps" | "isGone">,
): readonly Proposal[] {
  const entries = runtime.journal.entries();
  if (bootstrapOf(entries) !== undefined || originOf(entries).adopted !== undefined) return [];
  if (originOf(entries).deferCeph) return deferredProposal(runtime);
  const founding = foundingOf(entries);
  const desired = founding?.founder === runtime.self ? specOf(runtime).monIp : null;
  const address = desired ?? runtime.publicAddress(runtime.self);
  if (address === null) return [];
  const body = {
    fsid: randomUUID(),
    handle: runtime.handle,
    address,
    publicNetwork: runtime.publicNetwork() ?? "",
    clusterNetwork: founding?.clusterNetwork ?? null,
    ...(founding?.v2Only ? { v2Only: true } : {}),
    ...(originOf(entries).olderCipher ? { olderCipher: true } : {}),
    secureDefaults: true,
  };
  const reason = "a new cluster starts with one monitor";
  return [{ kind: kinds.bootstrap, body, agent: runtime.self, reason, lane: lanes.monitors }];
}

function deferredProposal(runtime: KnowsMembers & Pick<MemberContext, "isGone">): readonly Proposal[] {
  const { document, journal } = runtime;
  const request = firstMonitorEntry.get(document.view().services);
  if (request === undefined) return [];
  const { peer, olderCipher, ...settings } = request;
  const handle = journal.members().get(peer)?.handle;
  if (handle === undefined || runtime.isGone(peer)) return [];
  const body = {
    fsid: randomUUID(),
    handle,
    ...settings,
    ...(olderCipher && { olderCipher }),
    secureDefaults: true,
  };
  const reason = `an operator requested the first monitor on ${handle}`;
  return [{ kind: kinds.bootstrap, body, agent: peer, reason, lane: lanes.monitors }];
}
