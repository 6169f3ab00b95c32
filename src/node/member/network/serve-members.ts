import { dryRun } from "#control/services/dry-run.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { RpcHandler } from "#mesh/host/rpc.ts";
import { verifyCertificate } from "#mesh/identity/certificate.ts";
import { checkTask, type ReceivedTask } from "#state/journal/task-check.ts";
import { clusterState } from "../../services/placed-report.ts";
import { handleExpulsion, requireNotExpelled } from "../admission/expulsions.ts";
import { votersAndLearners } from "../cluster-facts.ts";
import { allowedFormat, handleFormatInUse } from "../formats/format-switch.ts";
import type { MemberContext } from "../member-context.ts";
import type { CallsMembers } from "../member-roles.ts";
import { ownMonitorReport } from "../monitors/monitor-report.ts";
import { ownRestoredDiskKeys } from "../recovery/restored-disk-keys.ts";
import { survivorRequest } from "../recovery/survivor.ts";
import { handleElectorate, relayedFor } from "../voting/electorate.ts";
import {
  admitDelivery,
  cancelBody,
  claimDelivery,
  forwardBody,
  methods,
  numberedEntry,
  releaseDelivery,
  taskBody,
} from "./member-rpc.ts";
import { type MemberMethod, rpcRules } from "./rpc-rules.ts";

/** Registers the handlers for requests from other members. Every request body is parsed here. */
export function serveMembers(runtime: MemberContext): void {
  const { mesh, deps } = runtime;
  const { membership } = deps;
  const decides = (peer: PeerId): boolean => votersAndLearners(runtime.journal.entries()).includes(peer);
  const serve = (method: MemberMethod, handler: RpcHandler): void =>
    mesh.handle(method, async (from, body, signal) => {
      if (rpcRules[method] === "trusted") requireNotExpelled(runtime, from);
      return handler(from, body, signal);
    });

  serve(methods.documentSync, async (from, body) => runtime.documentSync.handle(from, body));
  serve(methods.journalPull, async (from, body) => runtime.journalSync.handle(from, body));
  serve(methods.confirm, async (_from, body) => runtime.voter.confirm(numberedEntry.parse(body)));
  serve(methods.quorum, () => runtime.quorum.answer());
  serve(methods.obey, async (from, body, signal) => {
    const task = taskBody.parse(body);
    await requireDecided(runtime, from, task, signal);
    return runtime.agent.execute(task);
  });
  serve(methods.cancel, async (from, body, signal) => {
    const task = cancelBody.parse(body);
    await requireDecided(runtime, from, task, signal);
    return runtime.agent.cancel(task);
  });
  serve(methods.dryRun, (_from, body, signal) => dryRun(deps.cephNode, clusterState(runtime), body, signal));
  serve(methods.cephAccess, async (from, _body, signal) => {
    // The mesh accepts only members, but as a second check, keys are sent only to a peer that the journal lists.
    if (!runtime.journal.members().has(from)) return null;
    return runtime.cephAccess(signal);
  });
  serve(methods.restoredDiskKeys, async (from) =>
    runtime.journal.members().has(from) ? ownRestoredDiskKeys(deps.store) : {},
  );
  serve(methods.deliverClaim, async (from, body, signal) => {
    const { peer, entry, number } = claimDelivery.parse(body);
    // Bring the journal up to date before checking that the sender is a voter. The sender may have become a voter
    // through a decision that this node has not received yet.
    await runtime.journalSync.reach(from, number, signal);
    if (!decides(from)) return notDecided;
    return { ...(await membership.deliverClaim(peer, { entry, number })) };
  });
  serve(methods.deliverAdmit, async (from, body) => {
    if (!decides(from)) return notDecided;
    const { peer, certificate, clusterName, contacts } = admitDelivery.parse(body);
    const verified = verifyCertificate(certificate, { cluster: runtime.options.cluster.id, peer });
    if (verified === undefined) return { outcome: "refused", code: "bad-proof" };
    return { ...(await membership.deliverAdmit(peer, { certificate: verified, clusterName, contacts })) };
  });
  serve(methods.deliverRelease, async (from, body) => {
    if (!decides(from)) return notDecided;
    const { peer, upTo } = releaseDelivery.parse(body);
    return { ...(await membership.deliverRelease(peer, upTo)) };
  });
  serve(methods.certificate, async (from, _body, signal) => ({
    certificate: { ...(await runtime.voter.certify(from, signal)) },
  }));
  serve(methods.survivor, async (_from, body) => {
    const { lost, generation } = survivorRequest.parse(body);
    const known = runtime.journal.head()?.generation ?? 0;
    const isLost = lost === runtime.self ? runtime.voter.hasGivenUp : runtime.isGone(lost);
    const agrees = isLost && !runtime.quorum.report().ok && known <= generation;
    return { agrees };
  });
  serve(methods.monitorReport, () => ownMonitorReport(runtime));
  serve(methods.eventsPull, async (_from, body) => runtime.relay.answer(body));
  serve(methods.news, async () => runtime.ownNews());
  serve(methods.forward, async (from, body) => {
    if (!runtime.journal.members().has(from)) {
      throw new MicrocephError(
        "NOT_READY",
        "this member has not yet learned that the requesting node is a member",
      );
    }
    const request = forwardBody.parse(body);
    return relayedFor.run(from, () => deps.inject(request));
  });
  serve(methods.electorate, async (from, body) => {
    await handleElectorate(runtime, from, body);
    return null;
  });
  serve(methods.allowedFormat, async () => allowedFormat(runtime));
  serve(methods.formatInUse, async (from, body) => {
    await handleFormatInUse(runtime, from, body);
    return null;
  });
  serve(methods.judge, async (from, body) => {
    await handleExpulsion(runtime, from, body);
    return null;
  });
}

/**
 * The reply when another member asks this node to deliver a claim or an admission, but this node's journal does not
 * list that member as a voter. The journal may just be out of date. The outcome is therefore `unreachable`, which makes
 * the sender retry.
 */
const notDecided = { outcome: "unreachable", detail: "only voters decide who is admitted" };

/**
 * Checks a task against the journal before the agent sees it or stores anything about it. Throws the errors of
 * `checkTask`.
 */
async function requireDecided(
  {
    journal,
    journalSync,
    self,
    deps,
  }: CallsMembers & Pick<MemberContext, "deps" | "journal" | "journalSync">,
  from: PeerId,
  task: ReceivedTask,
  signal: AbortSignal,
): Promise<void> {
  // The task may arrive before its journal record, so the record is fetched from the sender.
  await journalSync.reach(from, task.number, signal);
  const [record] = journal.records(task.number.revision - 1, 1);
  try {
    checkTask(task, { self, from, entry: journal.entry(task.entry), record });
  } catch (error) {
    if (isMicrocephError(error, "USAGE")) {
      deps.log.warn(
        { from, entry: task.entry },
        "refused a task from another member, because the cluster has recorded no decision for that task",
      );
    }
    throw error;
  }
}
