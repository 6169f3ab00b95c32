// Ceph reports "split-brain detected" for good if a new mirror meets the remains of an earlier one.

import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say, withCommand } from "#health/text.ts";
import { pollUntil } from "#process/wait-until.ts";
import { handOverMs, type ImageName, pollIntervalMs, type Rbd, specOf } from "./site-rbd.ts";

/** Each rbd-mirror daemon watches this object of its own site's pool while it receives images for that pool. */
const leaderObject = "rbd_mirror_leader";

export interface MirrorSite {
  readonly name: string;
  readonly rbd: Pick<Rbd, "json" | "watchers" | "pool">;
  /** Whether mirroring is enabled for the pool at this site. */
  readonly isEnabled: boolean;
}

export interface NewMirror {
  readonly pool: string;
  readonly own: MirrorSite;
  readonly other: MirrorSite;
  /** The images of this site that are about to be mirrored, and whose names the other site already uses. */
  readonly namesakes: readonly ImageName[];
}

const imageInfo = z.object({ mirroring: z.object({ primary: z.boolean() }).optional() });

/** Waits until nothing of an earlier mirror is in the way. It changes nothing. Throws REPLICATION_CONFLICT. */
export async function awaitEarlierMirror(
  { pool, own, other, namesakes }: NewMirror,
  signal: AbortSignal,
  deadlineMs = handOverMs,
): Promise<void> {
  const wait = { deadlineMs, intervalMs: pollIntervalMs, signal };
  let remaining = await existingAt(other, namesakes);
  const independent = remaining.filter(({ isCopy }) => !isCopy);
  if (independent.length > 0) throw nameConflict(pool, other.name, independent);

  // A pool gets a new mirror UUID whenever it is enabled. A daemon that still runs with the previous UUID would store
  // that UUID in its new copies, and disown them after its restart. It stops within a minute of `replication disable`.
  for (const [sender, receiver] of [[own, other] as const, [other, own] as const]) {
    if (sender.isEnabled) continue;
    const hasStopped = async () => !(await isReceiving(receiver, sender, pool)) || undefined;
    if (await pollUntil(hasStopped, wait)) continue;
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `the mirror daemon of ${receiver.name} has not ended the earlier mirroring of the pool ${pool}, so its new copies would be unusable`,
      {
        hint: `Run \`microceph restart rbd-mirror\` at ${receiver.name}. Then run this command again. Nothing was changed.`,
        data: { pool },
      },
    );
  }

  const areDeleted = async (): Promise<true | undefined> => {
    remaining = await existingAt(other, remaining);
    return remaining.length === 0 || undefined;
  };
  // No daemon deletes the copies of a pool whose mirroring has ended.
  if (!(await pollUntil(areDeleted, { ...wait, deadlineMs: own.isEnabled ? deadlineMs : 0 })))
    throw nameConflict(pool, other.name, remaining);
}

/** Whether a daemon of `receiver` works on the pool, other than for a third site. */
async function isReceiving({ rbd }: MirrorSite, sender: MirrorSite, pool: string): Promise<boolean> {
  const sources = (await rbd.pool(pool)).peers.filter(({ direction }) => direction !== "tx-only");
  if (sources.some(({ site_name }) => site_name !== sender.name)) return false;
  return (await rbd.watchers(pool, leaderObject)).length > 0;
}

interface ExistingImage extends ImageName {
  /** True if the image is mirrored, and is not primary. */
  readonly isCopy: boolean;
}

async function existingAt({ rbd }: MirrorSite, images: readonly ImageName[]): Promise<ExistingImage[]> {
  const found: ExistingImage[] = [];
  for (const { pool, image } of images) {
    const info = await rbd.json("info", specOf({ pool, image })).catch(tolerate("ENOENT"));
    if (info !== undefined)
      found.push({ pool, image, isCopy: imageInfo.parse(info).mirroring?.primary === false });
  }
  return found;
}

function nameConflict(pool: string, site: string, images: readonly ExistingImage[]): MicrocephError {
  const specs = images.map(specOf);
  const [what, unlock] = images.every(({ isCopy }) => isCopy)
    ? [
        "a copy from an earlier mirror",
        say`${mayRun("rbd", { call: `mirror image promote --force ${specs[0]}` })}, and then `,
      ]
    : ["an independent image", ""];
  return new MicrocephError(
    "REPLICATION_CONFLICT",
    `${specs.join(", ")} cannot be mirrored, because ${site} has ${what} with the same name, which Ceph neither continues nor replaces`,
    {
      hint: say`at ${site}, ${unlock}rename the image${withCommand("rbd", { call: "rename" })}, or delete it${withCommand("rbd", { call: `rm ${specs[0]}` })}.${specs.length > 1 ? " Do the same for the other images." : ""} Then run this command again. Nothing was changed`,
      data: { pool, images: specs },
    },
  );
}
