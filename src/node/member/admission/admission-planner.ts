import { MicrocephError } from "#errors/microceph-error.ts";
import { ofKinds } from "#ids/derived.ts";
import { handle, isHandle, isPeerId, type PeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import { retryInMs } from "#mesh/lobby/messages.ts";
import type { AdmissionFacts, ClaimOutcome, Reservation, Verdict } from "#mesh/membership/admission-facts.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import { admitKind } from "#state/journal/members.ts";
import type { Entry } from "#state/journal/types.ts";
import { foundingOf, networksOf } from "../cluster-facts.ts";
import { requiredFormat } from "../formats/required-format.ts";
import type { MemberContext } from "../member-context.ts";
import type { HasClocks, KnowsMembers, UsesLocalStore } from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";
import { AdmissionControl, type AdmissionControlDeps } from "./admission-control.ts";
import { contactsOf } from "./lobby-answers.ts";
import { certificateFor } from "./member-certificate.ts";
import { tokenVerdicts } from "./token-use.ts";

const deliverMs = 8_000;

/** Creates the admission control of a member. Only the leader executes its steps. */
export function admissionControl(
  runtime: MemberContext,
  { writer, later }: Pick<AdmissionControlDeps, "writer" | "later">,
  key: () => ClusterKey,
): AdmissionControl {
  const { mesh, journal, deps, self } = runtime;
  const { membership } = deps;

  async function through(via: PeerId, method: string, body: Json): Promise<ClaimOutcome> {
    const reply = fieldsOf(await mesh.request(via, method, body, { deadlineMs: deliverMs }));
    if (reply.outcome === "accepted") return { outcome: "accepted" };
    if (reply.outcome === "later") return { outcome: "later", inMs: retryInMs.parse(reply.inMs) ?? null };
    if (reply.outcome === "refused") return { outcome: "refused", code: String(reply.code) };
    return { outcome: "unreachable", detail: "no answer" };
  }

  return new AdmissionControl({
    facts: () => admissionFacts(runtime),
    steadyNow: deps.steadyNow,
    writer,
    sign: async (peer, name, number) => {
      const { generation, revision } = number;
      const member = { peer, handle: name, generation, decision: revision };
      return certificateFor(member, key(), { journal, now: deps.now() });
    },
    openedNumber: (id) => {
      const entry = journal.entry(id);
      if (entry === undefined) throw new MicrocephError("NOT_FOUND", `no journal entry ${id}`);
      return entry.openedNumber;
    },
    claim: async (via, peer, entry, number) =>
      via === self
        ? membership.deliverClaim(peer, { entry, number })
        : through(via, methods.deliverClaim, { peer, entry, number: { ...number } }),
    admit: async (via, peer) => {
      const certificate = journal.members().get(peer)?.certificate;
      if (certificate === undefined) return;
      const clusterName = runtime.options.cluster.name;
      const contacts = contactsOf(runtime);
      if (via === self) await membership.deliverAdmit(peer, { certificate, clusterName, contacts });
      else {
        const body = { peer, certificate: { ...certificate }, clusterName, contacts } as unknown as Json;
        await through(via, methods.deliverAdmit, body);
      }
    },
    release: async (via, peer) => {
      const head = journal.head();
      if (via === self) await membership.deliverRelease(peer, head);
      else await through(via, methods.deliverRelease, { peer, upTo: head === null ? null : { ...head } });
    },
    later,
    log: deps.log,
  });
}

/** Gathers the facts for the admission plan. */
export function admissionFacts(
  runtime: KnowsMembers & UsesLocalStore & HasClocks & Pick<MemberContext, "lobby" | "options">,
): Omit<AdmissionFacts, "outcomes" | "refusals"> {
  const { journal, document, presence, self, options, deps } = runtime;
  const view = document.view();
  const alive = (peer: PeerId): boolean => presence.stateOf(peer) === "alive";
  const entries = journal.entries();
  const admissions = ofKinds(entries, admitKind).map(admissionOf);
  const members: [PeerId, ReturnType<AdmissionFacts["journal"]["members"]["get"]> & object][] = [];
  for (const [peer, member] of journal.members()) {
    const admission = admissions.findLast((one) => one?.peer === peer);
    if (admission) {
      const { entry, openedNumber } = admission;
      members.push([peer, { handle: member.handle, entry, openedNumber }]);
    }
  }
  return {
    now: deps.now(),
    steadyNow: deps.steadyNow(),
    self,
    cluster: options.cluster,
    // A host-local node still remembers the neighbours that it saw before its bootstrap.
    reports: isHostLocal(networksOf(entries)?.publicNetwork ?? null)
      ? new Map()
      : runtime.lobby.reports(alive),
    journal: {
      members: new Map(members),
      reservations: admissions.flatMap((one) => (one?.state === "open" && one.peer !== self ? [one] : [])),
      tombstones: new Set(journal.tombstones().keys()),
      handlesEverGiven: new Set(admissions.flatMap((one) => (one?.state === "done" ? [one.handle] : []))),
      founders: new Set(foundingOf(entries)?.acceptors ?? []),
      format: requiredFormat(runtime),
    },
    admission: {
      mode: view.admission.mode,
      until: view.admission.until === null ? null : Date.parse(view.admission.until),
    },
    // If an operator has approved or denied a node, that verdict overrides any join token that the node has presented.
    verdicts: new Map<PeerId, Verdict>([
      ...tokenVerdicts(document, deps.now(), entries),
      ...Object.entries(view.approvals).map(
        ([peer, { verdict, at }]) => [peer as PeerId, { verdict, at: Date.parse(at) }] as const,
      ),
    ]),
  };
}

function admissionOf(entry: Entry): (Reservation & { readonly state: Entry["state"] }) | null {
  const { peer, name, handle: text } = fieldsOf(entry.body);
  if (!isPeerId(peer) || !isHandle(text)) return null;
  return {
    entry: entry.id,
    peer,
    name: typeof name === "string" ? name : text,
    handle: handle(text),
    openedNumber: entry.openedNumber,
    openedAt: Date.parse(entry.openedAt),
    state: entry.state,
  };
}
