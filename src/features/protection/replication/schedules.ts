// Ceph stores a schedule of mirror snapshots at one site only. Its interval is therefore also noted in the image, so
// that the site that becomes primary can continue it.
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { pausedInterval } from "#ceph/command/rbd-schedule-pause.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type Asker, callMs, type ImageName, namespaceOf, type Rbd, specOf } from "./site-rbd.ts";
import { type SurveyedImage, setImageNote } from "./survey.ts";

const words = ["mirror", "snapshot", "schedule"];
const unitMs: Readonly<Record<string, number>> = { m: 60_000, h: 3_600_000, d: 86_400_000 };

/** @param schedule such as `5m` */
export function intervalMs(schedule: string): number {
  return Number.parseInt(schedule, 10) * (unitMs[schedule.slice(-1)] ?? 60_000);
}

const items = z.array(z.object({ interval: z.string(), start_time: z.string().nullish() }));
/** The name of a level is empty, `POOL/`, `POOL/NAMESPACE/`, or the spec of an image. */
const levels = z.record(z.string(), z.object({ name: z.string(), schedule: items }));

/** The shortest interval at which this site takes an image's mirror snapshots; undefined without a schedule. */
export type Schedules = (image: ImageName) => string | undefined;

export function schedulesIn(answer: unknown): Schedules {
  const byName = new Map(Object.values(levels.parse(answer ?? {})).map((one) => [one.name, one.schedule]));
  return (image) =>
    [specOf(image), `${image.pool}/${namespaceOf(image)}/`, `${image.pool}/`, ""]
      .map((name) => byName.get(name))
      .find((schedule) => schedule !== undefined)
      ?.map(({ interval }) => interval)
      .filter((interval) => interval !== pausedInterval)
      .sort((a, b) => intervalMs(a) - intervalMs(b))[0];
}

/** Needs the manager. */
export async function readSchedules({ cluster, signal }: Asker): Promise<Schedules> {
  return schedulesIn(
    await commandsOf(cluster).run(["rbd", ...words, "list"], { deadlineMs: callMs, signal }),
  );
}

/** Makes this the only schedule of an image at this site. */
export async function setSchedule(rbd: Rbd, image: ImageName, schedule: string): Promise<void> {
  const namespace = namespaceOf(image);
  const where = [
    ...["--pool", image.pool, "--image", image.image.slice(image.image.indexOf("/") + 1)],
    ...(namespace === "" ? [] : ["--namespace", namespace]),
  ];
  // `rbd` ends with ENOENT where there is none.
  const said = await rbd.json(...words, "ls", ...where).catch(tolerate("ENOENT"));
  const kept = items.default([]).parse(said);
  // Ceph lists `60m` as `1h`.
  const others = kept.filter(({ interval }) => intervalMs(interval) !== intervalMs(schedule));
  // The new one first: there is always one.
  if (others.length === kept.length) await rbd.run(...words, "add", ...where, schedule);
  for (const { interval, start_time: start } of others)
    await rbd.run(...words, "rm", ...where, interval, ...(start ? [start] : []));
}

/** Notes a primary image's schedule in the image, and sends the note to the other site at once. */
export async function noteSchedule(rbd: Rbd, image: SurveyedImage, schedule: string): Promise<void> {
  if (image.notes.schedule === schedule) return;
  await setImageNote(rbd, image, "schedule", schedule);
  await rbd.run("mirror", "image", "snapshot", specOf(image));
}

export function isSnapshotPrimary({ mirroring }: SurveyedImage): boolean {
  return mirroring?.isEnabled === true && mirroring.isPrimary && mirroring.type === "snapshot";
}
