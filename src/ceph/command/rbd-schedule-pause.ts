import { z } from "zod";
import { tolerate } from "./arguments.ts";
import type { CephProgram } from "./rbd.ts";

/**
 * The RBD image metadata key under which the interval of an image's mirror snapshot schedule is saved, so that the
 * schedule can be restored after a pause.
 */
const scheduleNote = "microceph.mirror.schedule";
/**
 * A schedule with this interval is first due in the year 2243. It pauses an image's mirror snapshots, because the image's
 * own schedule overrides the schedules of its namespace and its pool.
 */
export const pausedInterval = "99999d";
const schedules = z.array(z.object({ interval: z.string(), start_time: z.string().nullish() })).default([]);

/**
 * Removes an image's schedule of mirror snapshots, runs `work`, and then restores the schedule. If `work` fails or is
 * interrupted, the schedule stays paused until a later call succeeds. The half-changed image is thus not mirrored, and
 * the other site keeps its consistent copy.
 * @param where POOL or POOL/NAMESPACE
 */
export async function withoutMirrorSchedule(
  program: CephProgram,
  where: string,
  image: string,
  signal: AbortSignal,
  work: () => Promise<unknown>,
): Promise<void> {
  const call = { deadlineMs: 60_000, signal };
  const rbd = (...words: string[]): Promise<string> => program.text("rbd", words, call);
  const spec = `${where}/${image}`;
  const [pool, namespace] = where.split("/");
  const level = [`--pool=${pool}`, ...(namespace ? [`--namespace=${namespace}`] : []), `--image=${image}`];
  const schedule = (verb: string): string[] => ["mirror", "snapshot", "schedule", verb, ...level];
  await rbd(...schedule("add"), pausedInterval);
  const all = schedules.parse(await program.json("rbd", schedule("ls"), call));
  const own = all.filter(({ interval }) => interval !== pausedInterval);
  if (own[0] !== undefined) await rbd("image-meta", "set", spec, scheduleNote, own[0].interval);
  for (const { interval, start_time: start } of own)
    await rbd(...schedule("rm"), interval, ...(start ? [start] : []));
  await work();
  const noted = await rbd("image-meta", "get", spec, scheduleNote).catch(tolerate("ENOENT"));
  if (noted !== undefined) await rbd(...schedule("add"), noted.trim());
  await rbd(...schedule("rm"), pausedInterval);
}
