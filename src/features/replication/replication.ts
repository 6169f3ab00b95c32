import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { CallOptions } from "../../ceph/command/commands.ts";
import { CephProgram, type ForeignAccess, withKeyFile } from "../../ceph/command/rbd.ts";
import { whileRefused } from "../../ceph/command/while-refused.ts";
import { isRefusal, tolerate } from "../../ceph/command/words.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handler } from "../../node/feature.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import type { configureReplicationRequest, ReplicatedImage, ReplicatedPool } from "./contract.ts";
import { accessFor, remoteOf } from "./remotes.ts";

export const callMs = 60_000;
/** Milliseconds that what one site does has to arrive at the other. */
export const handOverMs = 120_000;
export const lookMs = 1000;

/** `rbd mirror pool info`, `rbd mirror pool status --verbose` and `rbd info`, as far as they are used. */
const poolInfo = z.object({
  mode: z.enum(["disabled", "pool", "image", "init-only", "unknown"]),
  peers: z
    .array(z.object({ uuid: z.string(), site_name: z.string(), direction: z.string().default("rx-tx") }))
    .default([]),
});
const lastSaid = { state: z.string().default("unknown"), last_update: z.string().default("") };
const health = z.string().default("UNKNOWN");
const poolStatus = z.object({
  summary: z
    .object({ health, daemon_health: health, image_health: health })
    .default({ health: "UNKNOWN", daemon_health: "UNKNOWN", image_health: "UNKNOWN" }),
  images: z
    .array(
      z.object({
        ...lastSaid,
        name: z.string(),
        global_id: z.string().default(""),
        description: z.string().default(""),
        peer_sites: z.array(z.object({ ...lastSaid, site_name: z.string() })).default([]),
      }),
    )
    .default([]),
});
const imageInfo = z.object({
  features: z.array(z.string()).default([]),
  mirroring: z
    .object({ mode: z.string().default("unknown"), state: z.string(), primary: z.boolean().default(false) })
    .optional(),
});
type PoolInfo = z.infer<typeof poolInfo>;

const infoOf = async (rbd: CephProgram, pool: string, call: CallOptions): Promise<PoolInfo> =>
  poolInfo.parse(await rbd.json("rbd", ["mirror", "pool", "info", pool], call));
const imageOf = async (
  rbd: CephProgram,
  spec: string,
  call: CallOptions,
): Promise<z.infer<typeof imageInfo>> => imageInfo.parse(await rbd.json("rbd", ["info", spec], call));
const imagesOf = async (rbd: CephProgram, pool: string, call: CallOptions): Promise<string[]> =>
  z.array(z.string()).parse(await rbd.json("rbd", ["ls", pool], call));
const isOn = (info: PoolInfo): boolean => info.mode === "pool" || info.mode === "image";
export const specOf = ({ pool, image }: { readonly pool: string; readonly image: string }): string =>
  `${pool}/${image}`;

export function here(cluster: MemberContext): CephProgram {
  return CephProgram.own(cluster.deps.cephNode.deps.paths);
}

/** Pools that are mirrored, with their images, as this site sees them. */
export async function listReplication(
  cluster: MemberContext,
  signal: AbortSignal,
): Promise<ReplicatedPool[]> {
  const call = { deadlineMs: callMs, signal };
  const found: ReplicatedPool[] = [];
  for (const pool of await imagePools(cluster, call)) {
    const report = await reportOn(here(cluster), pool, call);
    if (report !== null) found.push(report);
  }
  return found;
}

/** One of them. Throws NOT_FOUND. */
export async function replicationOf(
  cluster: MemberContext,
  pool: string,
  signal: AbortSignal,
): Promise<ReplicatedPool> {
  const call = { deadlineMs: callMs, signal };
  const isThere = (await imagePools(cluster, call)).includes(pool);
  const report = isThere ? await reportOn(here(cluster), pool, call) : null;
  if (report === null)
    throw new MicrocephError("NOT_FOUND", `the pool ${pool} is not mirrored`, { data: { pool } });
  return report;
}

/** Null for a pool that is not mirrored. */
async function reportOn(rbd: CephProgram, pool: string, call: CallOptions): Promise<ReplicatedPool | null> {
  const { mode, peers } = await infoOf(rbd, pool, call);
  if (mode !== "pool" && mode !== "image") return null;
  const status = poolStatus.parse(
    await rbd.json("rbd", ["mirror", "pool", "status", pool, "--verbose"], call),
  );
  const images: ReplicatedImage[] = [];
  for (const image of await imagesOf(rbd, pool, call)) {
    const { mirroring } = await imageOf(rbd, specOf({ pool, image }), call);
    if (mirroring?.state !== "enabled") continue;
    const said = status.images.find(({ name }) => name === image);
    images.push({
      ...{ pool, image, type: mirroring.mode, is_primary: mirroring.primary },
      ...{ state: said?.state ?? "unknown", description: said?.description ?? "" },
      ...{ last_update: said?.last_update ?? "", global_id: said?.global_id ?? "" },
      peers: (said?.peer_sites ?? []).map(({ site_name: name, state, last_update }) => ({
        name,
        state,
        last_update,
      })),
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

async function imagePools(cluster: MemberContext, call: CallOptions): Promise<string[]> {
  const pools = await commandsOf(cluster).pools(call);
  return pools.flatMap(({ name, applications }) => (applications.includes("rbd") ? [name] : [])).sort();
}

/**
 * Mirror a pool, or one image of it, with another site, in both directions. Cut off at any point, it completes when it is
 * asked for again. Throws NOT_FOUND, USAGE, REPLICATION_CONFLICT, what Ceph refuses.
 */
export const enableReplication: Handler<"enableReplication"> = async (asked, { cluster, signal }) => {
  const { pool, image, type, schedule } = asked;
  if (type === "snapshot" && image === undefined) {
    throw new MicrocephError("USAGE", "snapshots are mirrored of single images: POOL/IMAGE");
  }
  if (type === "journal" && schedule !== undefined) {
    throw new MicrocephError("USAGE", "a schedule is for --type snapshot");
  }
  const call = { deadlineMs: callMs, signal };
  const ceph = commandsOf(cluster);
  const remote = await remoteOf(ceph, asked.remote, call);
  if (!(await imagePools(cluster, call)).includes(pool)) {
    throw new MicrocephError(
      "NOT_FOUND",
      `there is no pool ${pool} for images: microceph pool create ${pool}`,
    );
  }
  const { paths } = cluster.deps.cephNode.deps;
  const rbd = here(cluster);
  const mode = image === undefined ? "pool" : "image";
  const back = await accessFor(cluster, asked.remote, call);
  await CephProgram.foreign(paths, remote, async (site) => {
    const [own, other] = [await infoOf(rbd, pool, call), await foreignInfo(site, asked, call)];
    for (const [where, info] of [
      ["here", own],
      [`at ${asked.remote}`, other],
    ] as const) {
      if (isOn(info) && info.mode !== mode) {
        throw new MicrocephError(
          "REPLICATION_CONFLICT",
          `the pool ${pool} is mirrored ${info.mode === "pool" ? "as a whole" : "image by image"} ${where} already`,
          { data: { pool } },
        );
      }
    }
    if (!isOn(own)) await rbd.text("rbd", ["mirror", "pool", "enable", pool, mode], call);
    if (!isOn(other)) await site.text("rbd", ["mirror", "pool", "enable", pool, mode], call);
    await addPeer(paths, rbd, { pool, known: own, name: asked.remote, ...remote }, call);
    await addPeer(paths, site, { pool, known: other, name: remote.importer, ...back }, call);
  });
  if (image === undefined) {
    const images = asked.skip_auto_enable ? [] : await imagesOf(rbd, pool, call);
    for (const one of images) await keepJournal(rbd, specOf({ pool, image: one }), call);
  } else {
    if (type === "journal") await keepJournal(rbd, specOf({ pool, image }), call);
    await enableImage(rbd, { pool, image, type, schedule }, call);
  }
  return replicationOf(cluster, pool, signal);
};

async function foreignInfo(
  site: CephProgram,
  { pool, remote }: { readonly pool: string; readonly remote: string },
  call: CallOptions,
): Promise<PoolInfo> {
  try {
    return await infoOf(site, pool, call);
  } catch (error) {
    if (!isRefusal(error, "ENOENT")) throw error;
    throw new MicrocephError(
      "NOT_FOUND",
      `the site ${remote} has no pool ${pool}; there: microceph pool create ${pool}`,
      { cause: error, data: { pool, remote } },
    );
  }
}

async function addPeer(
  paths: Parameters<typeof withKeyFile>[0],
  rbd: CephProgram,
  peer: ForeignAccess & {
    readonly pool: string;
    readonly known: PoolInfo;
    readonly name: string;
  },
  call: CallOptions,
): Promise<void> {
  const { pool, known, name, monHost, client, key } = peer;
  if (known.peers.some(({ site_name }) => site_name === name)) return;
  await withKeyFile(paths, key, (file) =>
    rbd.text(
      "rbd",
      [
        ...["mirror", "pool", "peer", "add", pool, `client.${client}@${name}`],
        ...["--remote-mon-host", monHost, "--remote-key-file", file],
      ],
      call,
    ),
  );
}

/** Only what has a journal can be mirrored by it. */
async function keepJournal(rbd: CephProgram, spec: string, call: CallOptions): Promise<void> {
  const { features, mirroring } = await imageOf(rbd, spec, call);
  if (features.includes("journaling") || mirroring?.state === "enabled") return;
  if (!features.includes("exclusive-lock"))
    await rbd.text("rbd", ["feature", "enable", spec, "exclusive-lock"], call);
  await rbd.text("rbd", ["feature", "enable", spec, "journaling"], call);
}

async function enableImage(
  rbd: CephProgram,
  asked: {
    readonly pool: string;
    readonly image: string;
    readonly type: "journal" | "snapshot";
    readonly schedule: string | undefined;
  },
  call: CallOptions,
): Promise<void> {
  const { type, schedule } = asked;
  const spec = specOf(asked);
  const { mirroring } = await imageOf(rbd, spec, call);
  if (mirroring?.state === "enabled" && mirroring.mode !== type) {
    throw new MicrocephError("REPLICATION_CONFLICT", `${spec} is mirrored by ${mirroring.mode} already`);
  }
  if (mirroring?.state !== "enabled") await rbd.text("rbd", ["mirror", "image", "enable", spec, type], call);
  if (schedule !== undefined) await setSchedule(rbd, { ...asked, schedule }, call);
}

/** The one schedule of an image. */
async function setSchedule(
  rbd: CephProgram,
  { pool, image, schedule }: Shape<typeof configureReplicationRequest>,
  call: CallOptions,
): Promise<void> {
  const where = ["--pool", pool, "--image", image];
  const words = ["mirror", "snapshot", "schedule"];
  // `rbd` ends with ENOENT where there is none.
  const said = await rbd.json("rbd", [...words, "ls", ...where], call).catch(tolerate("ENOENT"));
  const kept = z
    .array(z.object({ interval: z.string() }))
    .default([])
    .parse(said);
  // The new one first: there is always one.
  if (kept.every(({ interval }) => interval !== schedule)) {
    await rbd.text("rbd", [...words, "add", ...where, schedule], call);
  }
  for (const { interval } of kept.filter((one) => one.interval !== schedule)) {
    await rbd.text("rbd", [...words, "rm", ...where, interval], call);
  }
}

/** Throws USAGE for an image that is not mirrored by snapshots, NOT_FOUND. */
export const configureReplication: Handler<"configureReplication"> = async (asked, { cluster, signal }) => {
  const call = { deadlineMs: callMs, signal };
  const rbd = here(cluster);
  const { mirroring } = await imageOf(rbd, specOf(asked), call);
  if (mirroring?.state !== "enabled" || mirroring.mode !== "snapshot") {
    throw new MicrocephError("USAGE", `${specOf(asked)} is not mirrored by snapshots`);
  }
  await setSchedule(rbd, asked, call);
  return replicationOf(cluster, asked.pool, signal);
};

/**
 * Mirror a pool, or an image, no more. What copies at the other site removes each copy as soon as it hears of it, unless
 * that was promoted before. Throws NOT_FOUND, REPLICATION_CONFLICT, DATA_LOSS_UNCONFIRMED, what Ceph refuses.
 */
export const disableReplication: Handler<"disableReplication"> = async (
  { pool, image, confirmed },
  { cluster, signal },
) => {
  const call = { deadlineMs: callMs, signal };
  const rbd = here(cluster);
  const report = await replicationOf(cluster, pool, signal);
  if (image !== undefined) {
    const one = report.images.find((each) => each.image === image);
    if (one === undefined)
      throw new MicrocephError("NOT_FOUND", `${specOf({ pool, image })} is not mirrored`);
    if (!confirmed) {
      throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `the copy of ${specOf({ pool, image })} goes`);
    }
    await rbd.text("rbd", ["mirror", "image", "disable", specOf({ pool, image }), "--force"], call);
    return { pool };
  }
  const secondary = report.images.filter((one) => !one.is_primary);
  if (secondary.length > 0) {
    const names = secondary.map((one) => one.image).join(", ");
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `${names} can only be read here: microceph replication promote rbd --remote …, or disable it at the other site`,
      { data: { pool } },
    );
  }
  if (report.images.length > 0 && report.remotes.length > 0 && !confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `the copies of ${report.images.map(specOf).join(", ")} at ${report.remotes.join(", ")} go, unless they were promoted there`,
    );
  }
  for (const one of report.mode === "image" ? report.images : []) {
    await rbd.text("rbd", ["mirror", "image", "disable", specOf(one)], call);
  }
  const part = async (): Promise<void> => {
    for (const { uuid } of (await infoOf(rbd, pool, call)).peers) {
      await rbd.text("rbd", ["mirror", "pool", "peer", "remove", pool, uuid], call);
    }
    await rbd.text("rbd", ["mirror", "pool", "disable", pool], call);
  };
  // The other site's daemon enters itself as a peer until it sees, within half a minute, that it is to copy no more.
  await whileRefused(["EBUSY"], part, { deadlineMs: handOverMs, intervalMs: lookMs, signal });
  return { pool };
};

/** Copy images anew from the other site; what was written here alone is lost. Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED. */
export const resyncReplication: Handler<"resyncReplication"> = async (
  { pool, image, confirmed },
  { cluster, signal },
) => {
  const report = await replicationOf(cluster, pool, signal);
  const images = report.images.filter(
    (one) => !one.is_primary && (image === undefined || one.image === image),
  );
  if (images.length === 0) {
    throw new MicrocephError("NOT_FOUND", `${image ?? pool} has nothing that is copied from another site`);
  }
  const specs = images.map(specOf);
  if (!confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `what was written to ${specs.join(", ")} here alone is lost`,
    );
  }
  for (const spec of specs) {
    await here(cluster).text("rbd", ["mirror", "image", "resync", spec], { deadlineMs: callMs, signal });
  }
  return { images: specs };
};
