// Neither the document nor the monitors' key store can compare and write in one step. The leader therefore performs all
// steps that add a user, one at a time for each name (docs/design/shares.md#adding-a-user).

import { Exclusive } from "#ceph/disks/exclusive.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { say, toSee } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { catchUpWithLeader } from "#node/member/ask-leader.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { pollUntil } from "#process/wait-until.ts";
import { formatFor } from "#version/formats.ts";
import type { CreationStep } from "./contract.ts";
import { addPendingUser, prepareUser } from "./pending-user.ts";
import { addUser, hasAccount } from "./users.ts";

const leaderWaitMs = 6_000;
const requestTimeoutMs = 20_000;
const syncWait = { deadlineMs: 5_000, intervalMs: 50 };

type Deps = Pick<Call, "cluster" | "ceph" | "signal">;

const turns = new Exclusive();

/**
 * Has the leader perform the step, or performs it here if there is no leader. Afterwards, this member knows a user whom
 * the step has added. Throws like the step, and DEADLINE_EXCEEDED.
 */
export async function createUser(step: CreationStep, deps: Deps): Promise<void> {
  const { cluster, signal } = deps;
  const { name } = step;
  // A member that already knows the user adds nobody.
  const asksLeader = !hasAccount(cluster, name) && formatOf(cluster) >= formatFor.usersAddedByLeader;
  const hasLeader = asksLeader && (await catchUpWithLeader(cluster, signal, leaderWaitMs));
  const leader = hasLeader ? cluster.quorum.report().holder : null;
  if (leader === null || leader === cluster.self) return performStep(step, [], deps);
  const request = requestFor("createUserOnLeader", {
    step,
    heads: cluster.document.replica.automerge.heads(),
  });
  const unconfirmed = (cause?: unknown): MicrocephError =>
    new MicrocephError(
      "DEADLINE_EXCEEDED",
      `the cluster's leader has not confirmed in time whether it added the user ${name}`,
      {
        hint: say`${toSee("the users", "open", { words: ["user", "list"] })}. If the user is missing, {repeat the command|try again}`,
        cause,
      },
    );
  await askMember(cluster, leader, request, { deadlineMs: requestTimeoutMs, signal }).catch(
    (error: unknown) => {
      const isUnanswered =
        isMicrocephError(error, "DEADLINE_EXCEEDED") || isMicrocephError(error, "PEER_UNREACHABLE");
      throw isUnanswered ? unconfirmed(error) : error;
    },
  );
  if (step.kind === "prepare") return;
  if (!(await pollUntil(async () => hasAccount(cluster, name) || undefined, { ...syncWait, signal })))
    throw unconfirmed();
}

/** @param heads the requesting member's state of the document, which may include the removal of an earlier user */
export async function performStep(step: CreationStep, heads: readonly string[], deps: Deps): Promise<void> {
  const { cluster, signal } = deps;
  // The heads of another epoch never arrive, so the step is performed in any case.
  if (heads.length > 0)
    await pollUntil(async () => cluster.document.hasHeads(heads) || undefined, { ...syncWait, signal });
  await turns.run([step.name], async () => {
    if (step.kind === "add") await addUser(step, deps);
    else if (step.kind === "prepare") await prepareUser(step, deps);
    else await addPendingUser(step.name, deps);
  });
}
