// An image first moves to Ceph's trash, where no client, schedule or backup finds it by its name. It is checked again
// there, and only then does it lose its snapshots and its data.
import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import { dropStoppedHolds } from "#features/storage/snapshots/holds.ts";
import { endPolicy } from "#features/storage/snapshots/scheduling/policies.ts";
import { policiesOf } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import { parseTarget, targetText } from "#features/storage/snapshots/target.ts";
import { counted } from "#ids/counted.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { shownRefusal } from "#node/refusal.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { retryWhile } from "#process/wait-until.ts";
import { type ImageRemovalPlan, imageEndpoints, type NamedImage } from "./contract.ts";
import { changeImage, inspectImage } from "./image-tasks.ts";
import { imageRow, isBeingRestored, refuseFullPool, targetOf } from "./images.ts";
import { refuseNeededImage } from "./removal-check.ts";

const stepTimeoutMs = 120_000;
const eraseTimeoutMs = 7 * 86_400_000;
/** Ceph reports an image as open until a killed task's watch times out, which takes 30 seconds by default. */
const staleWatchMs = 60_000;

interface Removal extends Omit<ImageRemovalPlan, "refused"> {
  readonly refusal: MicrocephError | null;
}

async function examine(
  cluster: MemberContext,
  ceph: CephCommands,
  named: NamedImage,
  signal: AbortSignal,
): Promise<Removal> {
  const [pools, inspected] = await Promise.all([
    ceph.pools({ signal }),
    inspectImage(pathsOf(cluster), named, signal),
  ]);
  const clients = clientRecords(cluster);
  const image = imageRow(inspected, pools, clients);
  const plan = { image, snapshots: inspected.snapshots.length };
  const client = clients.find((one) => one.image !== null && image.clients.includes(one.name));
  try {
    refuseNeededImage(inspected, { client, isBeingRestored: isBeingRestored(cluster, inspected) });
    refuseFullPool(image, pools);
    return { ...plan, refusal: null };
  } catch (error) {
    if (!isMicrocephError(error)) throw error;
    return { ...plan, refusal: error };
  }
}

export const planImageRemoval: Handler<"planImageRemoval"> = async (named, { cluster, ceph, signal }) => {
  const { refusal, ...plan } = await examine(cluster, ceph, named, signal);
  return { ...plan, refused: shownRefusal(refusal) };
};

export const removeImage: Handler<"removeImage"> = async (request, { cluster, ceph, signal, join }) => {
  const { image, snapshots, refusal } = await examine(cluster, ceph, request, signal);
  if (refusal !== null) throw refusal;
  const { name, id, clients } = image;
  if (request.confirmed) return join(removeImageJob, { name, id, wasInTrash: image.in_trash });
  const history = snapshots === 0 ? "" : ` and its ${counted(snapshots, "snapshot")}`;
  const use = clients.length === 0 ? "" : `, which a stopped guest of ${clients.join(" or ")} might need`;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `this would delete all data of the image ${name}${history}${use}`,
  );
};

const removalRequest = z.object({ name: z.string(), id: z.string(), wasInTrash: z.boolean() });
type RemovalRequest = z.output<typeof removalRequest>;

/** Returns the number of the image's snapshots. After a refusal, the image is where it was before. */
async function moveToTrash(request: RemovalRequest, work: CephWork): Promise<number> {
  const { cluster, ceph, signal } = work;
  const call = { deadlineMs: stepTimeoutMs, signal };
  const check = async (): Promise<Removal> => {
    const removal = await examine(cluster, ceph, request, signal);
    if (removal.refusal !== null) throw removal.refusal;
    return removal;
  };
  try {
    await untilReleased(check, work);
    await changeImage(pathsOf(cluster), "move_to_trash", request, call);
    return (await check()).snapshots;
  } catch (error) {
    if (!request.wasInTrash && !signal.aborted)
      await changeImage(pathsOf(cluster), "restore_from_trash", request, call);
    throw error;
  }
}

function untilReleased<T>(act: () => Promise<T>, { isResumed, signal }: CephWork): Promise<T> {
  const patience = { deadlineMs: isResumed ? staleWatchMs : 0, intervalMs: 2_000, signal };
  return retryWhile((error) => isMicrocephError(error, "IMAGE_IN_USE"), act, patience);
}

/** A later image of the same name keeps its policy. */
function endSnapshotRecords(cluster: MemberContext, { name, id, wasInTrash }: RemovalRequest): void {
  const target = targetOf(name);
  for (const policy of policiesOf(cluster.document.view().services)) {
    const isOwn = policy.identity
      ? policy.identity.image === id
      : !wasInTrash && policy.target === targetText(target);
    if (isOwn) endPolicy(cluster, parseTarget(policy.target));
  }
  if (!wasInTrash) dropStoppedHolds(cluster, target, () => true);
}

export const removeImageJob = defineJob({
  kind: "image.remove",
  request: removalRequest,
  result: imageEndpoints.removeImage.result,
  /** `snapshots` is set once the image has passed its last check, after which it is never restored. */
  memory: z.object({ snapshots: z.int().nullable() }),
  needs: "ceph",
  run: async (request, work) => {
    const { cluster, signal } = work;
    let snapshots = work.memory?.snapshots ?? null;
    if (snapshots === null) {
      work.remember({ snapshots });
      work.report(2, `checking that nothing uses the image ${request.name}`);
      snapshots = await moveToTrash(request, work);
      work.remember({ snapshots });
    }
    endSnapshotRecords(cluster, request);
    const onProgress = (percent: unknown): void =>
      work.report(5 + Math.floor(0.9 * Number(percent)), `deleting the image ${request.name}`);
    onProgress(0);
    const call = { deadlineMs: eraseTimeoutMs, signal, onProgress };
    await untilReleased(() => changeImage(pathsOf(cluster), "erase", request, call), work);
    return { name: request.name, snapshots };
  },
});
