// How the pools and images of this site are mirrored, as `mirrors/images.py` reads it.

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { tolerate } from "#ceph/command/arguments.ts";
import type { ForeignAccess } from "#ceph/command/rbd.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { type Asker, type ImageName, imagePools, type Rbd, specOf } from "./site-rbd.ts";

const surveyTimeoutMs = 240_000;

/** What a mirror daemon has reported about an image. */
const daemonReport = z.object({
  isUp: z.boolean(),
  state: z.string(),
  description: z.string(),
  /** Milliseconds since the epoch. */
  at: z.number(),
});
export type DaemonReport = z.output<typeof daemonReport>;

/** Notes are stored in an image's metadata, which mirroring carries to the other site. Clones inherit them. */
const imageNotes = z.object({
  /** The interval of the mirror snapshots. Ceph's own schedule exists at one site only. */
  schedule: z.string().optional(),
  /** The image's ID, if the owner has excluded the image from the mirroring of its pool. */
  excluded: z.string().optional(),
  /** The image's global ID and the fsid of the site at which a kernel client was seen writing past the journal. */
  bypassed: z.string().optional(),
  /** The image's ID, while the image moves from journal mode to snapshot mode. */
  converting: z.string().optional(),
});

/** A pool's metadata is not mirrored, so these notes are written at both sites. */
const poolNotes = z.object({
  /** Set if the whole pool is mirrored by snapshots. It is the schedule of new images. */
  schedule: z.string().optional(),
  /** Set by `--skip-auto-enable`: the owner chooses the images to mirror. */
  manual: z.string().optional(),
});

const surveyedImage = z.object({
  pool: z.string(),
  image: z.string(),
  id: z.string(),
  /** The fsid of this site. */
  fsid: z.string(),
  hasJournal: z.boolean(),
  hasLock: z.boolean(),
  /** The spec of the image that this one is a clone of. */
  parent: z.string().nullable(),
  dataPool: z.string().nullable(),
  /** The IP addresses of the Linux kernels that have mapped the image for writing. */
  kernelClients: z.array(z.string()),
  notes: imageNotes,
  mirroring: z
    .object({
      /** False while mirroring is being enabled or disabled. */
      isEnabled: z.boolean(),
      type: z.enum(["journal", "snapshot"]),
      isPrimary: z.boolean(),
      globalId: z.string(),
      local: daemonReport.nullable(),
      /** By the mirror UUID of each peer. */
      remotes: z.record(z.string(), daemonReport),
    })
    .nullable(),
});
export type SurveyedImage = z.output<typeof surveyedImage>;

const mirrorMode = z.enum(["pool", "image"]).nullable();
const surveyedPool = z.object({
  pool: z.string(),
  mode: mirrorMode,
  notes: poolNotes,
  /** A peer has no mirror UUID until its daemon has connected. */
  peers: z.array(z.object({ site: z.string(), mirrorUuid: z.string() })),
  namespaces: z.record(z.string(), mirrorMode),
  images: z.array(surveyedImage),
  unreadable: z.array(z.object({ image: z.string(), error: z.string() })),
});
export type SurveyedPool = z.output<typeof surveyedPool>;

/**
 * The mirrored pools, in the order of their names.
 * @param evenUnmirrored a pool to include although it is not mirrored
 */
export async function surveyPools(asker: Asker, evenUnmirrored?: string): Promise<SurveyedPool[]> {
  const pools = await imagePools(asker);
  if (pools.length === 0) return [];
  const found = await runAsAdmin(
    pathsOf(asker.cluster),
    { name: "mirrors.images:survey", request: { pools, evenUnmirrored } },
    { deadlineMs: surveyTimeoutMs, signal: asker.signal },
  );
  return z.array(surveyedPool).parse(found);
}

/** Replaces all notes of a pool, at this site or at `remote`. */
export async function setPoolNotes(
  { cluster, signal }: Asker,
  pool: string,
  notes: z.input<typeof poolNotes>,
  remote?: ForeignAccess,
): Promise<void> {
  const task = { name: "mirrors.images:note", request: { pool, notes, remote } };
  await runAsAdmin(pathsOf(cluster), task, { signal });
}

/** Prepares a copy for a forced promotion, in case an earlier one was interrupted during its rollback. Idempotent. */
export async function restartRollback({ cluster, signal }: Asker, { pool, image }: ImageName): Promise<void> {
  const task = { name: "mirrors.images:restart_rollback", request: { pool, image } };
  await runAsAdmin(pathsOf(cluster), task, { signal });
}

/** Null removes the note. Only a primary or unmirrored image can be changed. */
export async function setImageNote(
  rbd: Rbd,
  image: ImageName & Pick<SurveyedImage, "notes">,
  name: keyof SurveyedImage["notes"],
  value: string | null,
): Promise<void> {
  if ((image.notes[name] ?? null) === value) return;
  const key = `microceph.mirror.${name}`;
  if (value === null) await rbd.run("image-meta", "remove", specOf(image), key).catch(tolerate("ENOENT"));
  else await rbd.run("image-meta", "set", specOf(image), key, value);
}

export const isExcluded = ({ id, notes }: SurveyedImage): boolean => notes.excluded === id;

/** Whether the image has left journal mode, but its mirroring by snapshots has not started. */
export const isHalfConverted = ({ id, notes, mirroring }: SurveyedImage): boolean =>
  notes.converting === id && notes.excluded !== id && mirroring === null;

/** Whether this site's daemon has found that the image and the other site's primary image have diverged. */
export const isSplitBrain = (report: DaemonReport | null | undefined): boolean =>
  report?.isUp === true && report.description.includes("split-brain");

/** Whether another site's daemon reports that the image is primary there. */
export function isPrimaryElsewhere({ mirroring }: SurveyedImage): boolean {
  return Object.values(mirroring?.remotes ?? {}).some(
    ({ isUp, description }) => isUp && description === "local image is primary",
  );
}

/** A restore writes such an image, and renames it when it is complete. */
export const isUnfinished = ({ image }: ImageName): boolean => /(?:^|\/)microceph-restore-/.test(image);

/** Whether every image of the pool should be mirrored, including later ones. */
export function isWhollyMirrored({ mode, notes }: SurveyedPool): boolean {
  return (
    notes.manual === undefined && (mode === "pool" || (mode === "image" && notes.schedule !== undefined))
  );
}

/** Sorts images so that each clone follows its parent. */
export function parentsFirst<One extends SurveyedImage>(images: readonly One[]): One[] {
  const bySpec = new Map(images.map((one) => [specOf(one), one]));
  // A parent in the trash can have the name of one of its descendants, so the chain is bounded.
  const depth = (one: One | undefined, left = images.length): number =>
    one === undefined || left === 0 ? 0 : 1 + depth(bySpec.get(one.parent ?? ""), left - 1);
  return images.toSorted((a, b) => depth(a) - depth(b));
}
