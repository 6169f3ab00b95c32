import { z } from "zod";
import type { Shape } from "../../../api/contract/shape.ts";
import { isRefusal, tolerate } from "../../../ceph/command/arguments.ts";
import { CephProgram, withKeyFile } from "../../../ceph/command/rbd.ts";
import { whileRefused } from "../../../ceph/command/while-refused.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { MemberWork } from "../../../node/define-job.ts";
import type { Handler } from "../../../node/feature.ts";
import { commandsOf } from "../../../node/runtime-of.ts";
import type { configureReplicationRequest, ReplicatedImage, ReplicatedPool } from "./contract.ts";
import { accessFor, remoteOf } from "./remotes.ts";
import { claimSiteName } from "./site-name.ts";

export const callMs = 60_000;
/** Milliseconds that what one site does has to arrive at the other. */
export const handOverMs = 120_000;
export const lookMs = 1000;

/** `rbd mirror pool info`, `rbd mirror pool status --verbose` and `rbd info`, as far as they are used. */
const poolInfo = z.object({
  mode: z.enum(["disabled", "pool", "image", "init-only", "unknown"]),
  site_name: z.string().optional(),
  peers: z
    .array(z.object({ uuid: z.string(), site_name: z.string(), direction: z.string().default("rx-tx") }))
    .default([]),
});
const lastSaid = { state: z.string().default("unknown"), last_update: z.string().default("") };
const health = z.string().default("UNKNOWN");
const imageStatus = z.object({
  ...lastSaid,
  name: z.string(),
  global_id: z.string().default(""),
  description: z.string().default(""),
  peer_sites: z.array(z.object({ ...lastSaid, site_name: z.string() })).default([]),
});
const poolStatus = z.object({
  summary: z.object({ health, daemon_health: health, image_health: health }).prefault({}),
  images: z.array(imageStatus).default([]),
});
const imageInfo = z.object({
  features: z.array(z.string()).default([]),
  mirroring: z
    .object({ mode: z.string().default("unknown"), state: z.string(), primary: z.boolean().default(false) })
    .optional(),
});
type PoolInfo = z.infer<typeof poolInfo>;

/** `rbd` at one site, each command with the same deadline. */
function rbdAt(site: CephProgram, signal: AbortSignal) {
  const call = { deadlineMs: callMs, signal };
  const json = (...words: string[]) => site.json("rbd", words, call);
  return {
    json,
    run: (...words: string[]) => site.text("rbd", words, call),
    pool: async (pool: string) => poolInfo.parse(await json("mirror", "pool", "info", pool)),
    image: async (spec: string) => imageInfo.parse(await json("info", spec)),
    images: async (pool: string) => z.array(z.string()).parse(await json("ls", pool)),
  };
}
type Rbd = ReturnType<typeof rbdAt>;
/** A request, or a job. */
export type Asker = Pick<MemberWork, "cluster" | "signal">;

export function here({ cluster, signal }: Asker): Rbd {
  return rbdAt(CephProgram.own(cluster.deps.cephNode.deps.paths), signal);
}

const isOn = (info: PoolInfo): boolean => info.mode === "pool" || info.mode === "image";
export const specOf = ({ pool, image }: { readonly pool: string; readonly image: string }): string =>
  `${pool}/${image}`;

/** Pools that are mirrored, with their images, as this site sees them. */
export async function listReplication(asker: Asker): Promise<ReplicatedPool[]> {
  const found: ReplicatedPool[] = [];
  for (const pool of await imagePools(asker)) {
    const report = await reportOn(here(asker), pool);
    if (report !== null) found.push(report);
  }
  return found;
}

/** One of them. Throws NOT_FOUND. */
export async function replicationOf(asker: Asker, pool: string): Promise<ReplicatedPool> {
  const isThere = (await imagePools(asker)).includes(pool);
  const report = isThere ? await reportOn(here(asker), pool) : null;
  if (report === null)
    throw new MicrocephError("NOT_FOUND", `the pool ${pool} is not mirrored`, { data: { pool } });
  return report;
}

/** Null for a pool that is not mirrored. */
async function reportOn(rbd: Rbd, pool: string): Promise<ReplicatedPool | null> {
  const { mode, peers } = await rbd.pool(pool);
  if (mode !== "pool" && mode !== "image") return null;
  const status = poolStatus.parse(await rbd.json("mirror", "pool", "status", pool, "--verbose"));
  const images: ReplicatedImage[] = [];
  for (const image of await rbd.images(pool)) {
    const { mirroring } = await rbd.image(specOf({ pool, image }));
    if (mirroring?.state !== "enabled") continue;
    const said = status.images.find(({ name }) => name === image) ?? imageStatus.parse({ name: image });
    const { state, description, last_update, global_id } = said;
    images.push({
      ...{ pool, image, type: mirroring.mode, is_primary: mirroring.primary },
      ...{ state, description, last_update, global_id },
      peers: said.peer_sites.map(({ site_name: name, ...last }) => ({ name, ...last })),
    });
  }
  const { health, daemon_health, image_health } = status.summary;
  return {
    ...{ pool, mode, remotes: peers.map(({ site_name }) => site_name).sort() },
    peers: peers.map(({ site_name: name, uuid, direction }) => ({ name, uuid, direction })),
    health: { replication: health, daemons: daemon_health, images: image_health },
    images,
  };
}

async function imagePools({ cluster, signal }: Asker): Promise<string[]> {
  const pools = await commandsOf(cluster).pools({ deadlineMs: callMs, signal });
  return pools.flatMap(({ name, applications }) => (applications.includes("rbd") ? [name] : [])).sort();
}

/**
 * Mirror a pool, or one image of it, with another site, in both directions. Cut off at any point, it completes when it is
 * asked for again. Throws NOT_FOUND, USAGE, REPLICATION_CONFLICT, what Ceph refuses.
 */
export const enableReplication: Handler<"enableReplication"> = async (asked, asker) => {
  const { cluster, signal } = asker;
  const { pool, image, type, schedule } = asked;
  if (type === "snapshot" && image === undefined) {
    throw new MicrocephError(
      "USAGE",
      "Snapshot-based replication is only supported for individual RBD images: specify POOL/IMAGE",
    );
  }
  if (type === "journal" && schedule !== undefined) {
    throw new MicrocephError("USAGE", "--schedule requires --type snapshot");
  }
  const call = { deadlineMs: callMs, signal };
  const remote = await remoteOf(asker.ceph, asked.remote, call);
  if (!(await imagePools(asker)).includes(pool)) {
    throw new MicrocephError(
      "NOT_FOUND",
      `there is no pool ${pool} for images; to create it, run: microceph pool create ${pool}`,
    );
  }
  const { paths } = cluster.deps.cephNode.deps;
  const rbd = here(asker);
  const mode = image === undefined ? "pool" : "image";
  const back = await accessFor(cluster, asked.remote, call);
  await CephProgram.foreign(paths, remote, async (program) => {
    const site = rbdAt(program, signal);
    const own = await rbd.pool(pool);
    const other = await site.pool(pool).catch((cause: unknown) => {
      if (!isRefusal(cause, "ENOENT")) throw cause;
      const text = `the site ${asked.remote} has no pool ${pool}; run this at that site: microceph pool create ${pool}`;
      throw new MicrocephError("NOT_FOUND", text, { cause, data: { pool, remote: asked.remote } });
    });
    const sides = [
      { where: "here", at: rbd, info: own, peer: { ...remote, name: asked.remote } },
      { where: `at ${asked.remote}`, at: site, info: other, peer: { ...back, name: remote.importer } },
    ];
    for (const { where, info } of sides) {
      if (isOn(info) && info.mode !== mode) {
        throw new MicrocephError(
          "REPLICATION_CONFLICT",
          `the pool ${pool} is already mirrored ${info.mode === "pool" ? "as a whole" : "image by image"} ${where}`,
          { data: { pool } },
        );
      }
    }
    // An import by an earlier build did not set the name.
    await claimSiteName(asker.ceph, remote.importer, call);
    for (const { at, info } of sides) if (!isOn(info)) await at.run("mirror", "pool", "enable", pool, mode);
    for (const { at, info, peer } of sides) {
      if (info.peers.some(({ site_name }) => site_name === peer.name)) continue;
      const add = ["mirror", "pool", "peer", "add", pool, `client.${peer.client}@${peer.name}`];
      await withKeyFile(paths, peer.key, (file) =>
        at.run(...add, "--remote-mon-host", peer.monHost, "--remote-key-file", file),
      );
    }
    if (type === "snapshot" && schedule === undefined) {
      const { site_name: otherName } = await site.pool(pool);
      if ((await rbd.pool(pool)).peers.some(({ site_name }) => site_name === otherName)) return;
      throw new MicrocephError(
        "REPLICATION_CONFLICT",
        `${asked.remote} would never copy ${pool}/${image}, because that site is called ${otherName} in Ceph, and the pool has no peer with that name yet`,
        {
          data: { pool },
          hint: `Add a schedule, such as \`--schedule 1h\`. Alternatively, run \`microceph enable rbd-mirror\` at the site ${asked.remote}, and repeat this command after a minute.`,
        },
      );
    }
  });
  if (image === undefined) {
    const images = asked.skip_auto_enable ? [] : await rbd.images(pool);
    for (const one of images) await keepJournal(rbd, specOf({ pool, image: one }));
  } else {
    await enableImage(rbd, specOf({ pool, image }), type);
    if (schedule !== undefined) await setSchedule(rbd, { pool, image, schedule });
  }
  return replicationOf(asker, pool);
};

/** Only what has a journal can be mirrored by it. */
async function keepJournal(rbd: Rbd, spec: string): Promise<void> {
  const { features, mirroring } = await rbd.image(spec);
  if (features.includes("journaling") || mirroring?.state === "enabled") return;
  if (!features.includes("exclusive-lock")) await rbd.run("feature", "enable", spec, "exclusive-lock");
  await rbd.run("feature", "enable", spec, "journaling");
}

async function enableImage(rbd: Rbd, spec: string, type: "journal" | "snapshot"): Promise<void> {
  if (type === "journal") await keepJournal(rbd, spec);
  const { mirroring } = await rbd.image(spec);
  if (mirroring?.state === "enabled" && mirroring.mode !== type) {
    throw new MicrocephError("REPLICATION_CONFLICT", `${spec} is already mirrored in ${mirroring.mode} mode`);
  }
  if (mirroring?.state !== "enabled") await rbd.run("mirror", "image", "enable", spec, type);
}

/** The one schedule of an image. */
async function setSchedule(
  rbd: Rbd,
  { pool, image, schedule }: Shape<typeof configureReplicationRequest>,
): Promise<void> {
  const where = ["--pool", pool, "--image", image];
  const words = ["mirror", "snapshot", "schedule"];
  // `rbd` ends with ENOENT where there is none.
  const said = await rbd.json(...words, "ls", ...where).catch(tolerate("ENOENT"));
  const kept = z
    .array(z.object({ interval: z.string() }))
    .default([])
    .parse(said);
  // The new one first: there is always one.
  if (kept.every(({ interval }) => interval !== schedule)) {
    await rbd.run(...words, "add", ...where, schedule);
  }
  for (const { interval } of kept.filter((one) => one.interval !== schedule)) {
    await rbd.run(...words, "rm", ...where, interval);
  }
}

/** Throws USAGE for an image that is not mirrored by snapshots, NOT_FOUND. */
export const configureReplication: Handler<"configureReplication"> = async (asked, asker) => {
  const rbd = here(asker);
  const { mirroring } = await rbd.image(specOf(asked));
  if (mirroring?.state !== "enabled" || mirroring.mode !== "snapshot") {
    throw new MicrocephError(
      "USAGE",
      `${specOf(asked)} is not mirrored in snapshot mode, so it cannot have a snapshot schedule`,
    );
  }
  await setSchedule(rbd, asked);
  return replicationOf(asker, asked.pool);
};

/**
 * Stop mirroring a pool or an image. What copies at the other site removes each copy as soon as it hears of it, unless
 * that was promoted before. Throws NOT_FOUND, REPLICATION_CONFLICT, DATA_LOSS_UNCONFIRMED, what Ceph refuses.
 */
export const disableReplication: Handler<"disableReplication"> = async (
  { pool, image, confirmed },
  asker,
) => {
  const rbd = here(asker);
  const report = await replicationOf(asker, pool);
  if (image !== undefined) {
    const spec = specOf({ pool, image });
    if (!report.images.some((one) => one.image === image))
      throw new MicrocephError("NOT_FOUND", `${spec} is not mirrored`);
    if (!confirmed)
      throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `the remote copy of ${spec} would be deleted`, {
        hint: "To accept this, run the command again with --yes-i-really-mean-it.",
      });
    await rbd.run("mirror", "image", "disable", spec, "--force");
    return { pool };
  }
  const secondary = report.images.filter((one) => !one.is_primary);
  if (secondary.length > 0) {
    const names = secondary.map((one) => one.image).join(", ");
    throw new MicrocephError("REPLICATION_CONFLICT", `this site is not primary for ${names}`, {
      hint: `Disable mirroring at the other site first, which normally deletes these copies. If copies remain, or if you want to keep them, run \`rbd mirror image promote --force ${pool}/IMAGE\` for each copy. Then run this command again.`,
      data: { pool },
    });
  }
  if (report.images.length > 0 && report.remotes.length > 0 && !confirmed) {
    // Scripts for MicroCeph search the error for "in Image mirroring mode".
    const mode = report.mode === "image" ? `the pool ${pool} is in Image mirroring mode, and ` : "";
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `${mode}the copies of ${report.images.map(specOf).join(", ")} at ${report.remotes.join(", ")} would be deleted, unless they were promoted there`,
      { hint: "To accept this, run the command again with --yes-i-really-mean-it." },
    );
  }
  for (const one of report.mode === "image" ? report.images : []) {
    await rbd.run("mirror", "image", "disable", specOf(one));
  }
  const part = async (): Promise<void> => {
    for (const { uuid } of (await rbd.pool(pool)).peers) {
      await rbd.run("mirror", "pool", "peer", "remove", pool, uuid);
    }
    await rbd.run("mirror", "pool", "disable", pool);
  };
  // The other site's daemon enters itself as a peer until it sees, within half a minute, that mirroring has ended.
  await whileRefused(["EBUSY"], part, { deadlineMs: handOverMs, intervalMs: lookMs, signal: asker.signal });
  return { pool };
};

/** Copy images anew from the other site; what was written here alone is lost. Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED. */
export const resyncReplication: Handler<"resyncReplication"> = async ({ pool, image, confirmed }, asker) => {
  const report = await replicationOf(asker, pool);
  const images = report.images.filter(
    (one) => !one.is_primary && (image === undefined || one.image === image),
  );
  if (images.length === 0) {
    throw new MicrocephError(
      "NOT_FOUND",
      `nothing in ${image === undefined ? pool : `${pool}/${image}`} can be resynchronized: only a mirrored image whose primary copy is at the other site can be copied again`,
    );
  }
  const specs = images.map(specOf);
  if (!confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `changes to ${specs.join(", ")} that were written only at this site would be lost`,
    );
  }
  for (const spec of specs) {
    await here(asker).run("mirror", "image", "resync", spec);
  }
  return { images: specs };
};
