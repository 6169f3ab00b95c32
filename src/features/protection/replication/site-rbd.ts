import { z } from "zod";
import { isRefusal } from "#ceph/command/arguments.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import type { MemberWork } from "#node/define-job.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";

export const callMs = 60_000;
/** Milliseconds that what one site does has to arrive at the other. */
export const handOverMs = 120_000;
export const pollIntervalMs = 1000;

/** `rbd mirror pool info`, as far as it is used. */
const poolInfo = z.object({
  mode: z.enum(["disabled", "pool", "image", "init-only", "unknown"]),
  site_name: z.string().optional(),
  peers: z
    .array(z.object({ uuid: z.string(), site_name: z.string(), direction: z.string().default("rx-tx") }))
    .default([]),
});
export type PoolInfo = z.infer<typeof poolInfo>;

/** `rbd` at one site, each command with the same deadline. */
export function rbdAt(site: CephProgram, signal: AbortSignal) {
  const call = { deadlineMs: callMs, signal };
  const json = (...words: string[]) => site.json("rbd", words, call);
  return {
    json,
    run: (...words: string[]) => site.text("rbd", words, call),
    pool: async (pool: string) => poolInfo.parse(await json("mirror", "pool", "info", pool)),
    /** One line for each client that watches a RADOS object. A missing object has none. */
    watchers: async (pool: string, object: string): Promise<string[]> => {
      const text = await site.text("rados", ["-p", pool, "listwatchers", object], call).catch((error) => {
        // `rados` exits with 1, which is the number of EPERM, after every error.
        if (isRefusal(error, "EPERM") && error.message.includes(`${object}: (2) `)) return "";
        throw error;
      });
      return text.split("\n").filter(Boolean);
    },
  };
}
export type Rbd = ReturnType<typeof rbdAt>;
/** A request, or a job. */
export type Asker = Pick<MemberWork, "cluster" | "signal">;

export function here({ cluster, signal }: Asker): Rbd {
  return rbdAt(CephProgram.own(pathsOf(cluster)), signal);
}

export interface ImageName {
  readonly pool: string;
  /** `NAME`, or `NAMESPACE/NAME`. */
  readonly image: string;
}

export const specOf = ({ pool, image }: ImageName): string => `${pool}/${image}`;

/** Empty for the default namespace. */
export function namespaceOf({ image }: Pick<ImageName, "image">): string {
  return image.slice(0, Math.max(0, image.indexOf("/")));
}

/** Idempotent: some releases of Ceph remove the journal by themselves when an image's mirroring is disabled. */
export async function removeJournal(rbd: Rbd, image: ImageName): Promise<void> {
  const { features } = z
    .object({ features: z.array(z.string()) })
    .parse(await rbd.json("info", specOf(image)));
  if (features.includes("journaling")) await rbd.run("feature", "disable", specOf(image), "journaling");
}

export async function imagePools({ cluster, signal }: Asker): Promise<string[]> {
  const pools = await commandsOf(cluster).pools({ deadlineMs: callMs, signal });
  return pools.flatMap(({ name, applications }) => (applications.includes("rbd") ? [name] : [])).sort();
}
