import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { whileRefused } from "#ceph/command/while-refused.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import { mayRun, say, withCommand } from "#health/text.ts";
import type { Handler } from "#node/feature.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { isFirstTransfer } from "./assessment.ts";
import type { ReplicatedImage, ReplicatedPool } from "./contract.ts";
import { bypassedAt, kernelUsers } from "./kernel-clients.ts";
import { importsOf, remoteOf } from "./remotes.ts";
import { noteSchedule, setSchedule } from "./schedules.ts";
import {
  type Asker,
  callMs,
  handOverMs,
  here,
  namespaceOf,
  pollIntervalMs,
  type Rbd,
  rbdAt,
  removeJournal,
  specOf,
} from "./site-rbd.ts";
import {
  isPrimaryElsewhere,
  isSplitBrain,
  isWhollyMirrored,
  parentsFirst,
  type SurveyedImage,
  type SurveyedPool,
  setImageNote,
  setPoolNotes,
  surveyPools,
} from "./survey.ts";

/** `rbd mirror pool status --verbose`, as far as it is used. */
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
const worstFirst = ["ERROR", "WARNING", "UNKNOWN", "OK"];

const listHint = "Run `microceph replication list rbd` to see what is mirrored.";

/** Pools that are mirrored, with their images, as this site sees them. */
export async function listReplication(asker: Asker): Promise<ReplicatedPool[]> {
  const found: ReplicatedPool[] = [];
  for (const pool of await surveyPools(asker)) found.push(await reportOn(here(asker), pool));
  return found;
}

/** One of them. Throws NOT_FOUND. */
export async function replicationOf(asker: Asker, pool: string): Promise<ReplicatedPool> {
  return reportOn(here(asker), await mirroredPool(asker, pool));
}

/** Throws NOT_FOUND. */
async function mirroredPool(asker: Asker, pool: string): Promise<SurveyedPool> {
  const found = (await surveyPools(asker)).find((one) => one.pool === pool);
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `the pool ${pool} is not mirrored`, {
    hint: listHint,
    data: { pool },
  });
}

function mirroredNamespaces({ namespaces }: SurveyedPool): string[] {
  return Object.keys(namespaces).filter((name) => namespaces[name] !== null);
}

async function reportOn(rbd: Rbd, surveyed: SurveyedPool): Promise<ReplicatedPool> {
  const { pool, mode } = surveyed;
  const { peers } = await rbd.pool(pool);
  const images: ReplicatedImage[] = [];
  const summaries: z.output<typeof poolStatus>["summary"][] = [];
  for (const namespace of ["", ...mirroredNamespaces(surveyed)]) {
    const where = namespace === "" ? pool : `${pool}/${namespace}`;
    const status = poolStatus.parse(await rbd.json("mirror", "pool", "status", where, "--verbose"));
    summaries.push(status.summary);
    for (const { image, mirroring } of surveyed.images.filter((one) => namespaceOf(one) === namespace)) {
      if (!mirroring?.isEnabled) continue;
      const said =
        status.images.find(({ name }) => `${where}/${name}` === specOf({ pool, image })) ??
        imageStatus.parse({ name: image });
      const { state, description, last_update, global_id } = said;
      images.push({
        ...{ pool, image, type: mirroring.type, is_primary: mirroring.isPrimary },
        ...{ state, description, last_update, global_id },
        peers: said.peer_sites.map(({ site_name: name, ...last }) => ({ name, ...last })),
      });
    }
  }
  const worst = (key: keyof (typeof summaries)[number]): string =>
    worstFirst.find((value) => summaries.some((one) => one[key] === value)) ?? "UNKNOWN";
  return {
    ...{ pool, mode: mode ?? "image", remotes: peers.map(({ site_name }) => site_name).sort() },
    peers: peers.map(({ site_name: name, uuid, direction }) => ({ name, uuid, direction })),
    health: { replication: worst("health"), daemons: worst("daemon_health"), images: worst("image_health") },
    images,
  };
}

/** Throws USAGE for an image that is not mirrored by snapshots, NOT_FOUND. */
export const configureReplication: Handler<"configureReplication"> = async (asked, asker) => {
  const rbd = here(asker);
  const pools = await surveyPools(asker, asked.pool);
  const image = pools.flatMap(({ images }) => images).find((one) => specOf(one) === specOf(asked));
  if (image === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no image ${specOf(asked)}`, { hint: listHint });
  if (!image.mirroring?.isEnabled || image.mirroring.type !== "snapshot") {
    throw new MicrocephError(
      "USAGE",
      `${specOf(asked)} is not mirrored in snapshot mode, so it cannot have a snapshot schedule`,
    );
  }
  await setSchedule(rbd, asked, asked.schedule);
  if (image.mirroring.isPrimary) await noteSchedule(rbd, image, asked.schedule);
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
  const surveyed = await mirroredPool(asker, pool);
  if (image === undefined) await disablePool(asker, surveyed, confirmed);
  else await disableImage(asker, surveyed, image, confirmed);
  return { pool };
};

/** An image of a wholly mirrored pool is also excluded, so that it is neither mirrored again nor reported as missing. */
async function disableImage(
  asker: Asker,
  pool: SurveyedPool,
  name: string,
  confirmed: boolean,
): Promise<void> {
  const rbd = here(asker);
  const spec = specOf({ pool: pool.pool, image: name });
  const image = pool.images.find((one) => one.image === name);
  if (image === undefined || (image.mirroring === null && !isWhollyMirrored(pool)))
    throw new MicrocephError("NOT_FOUND", `${spec} is not mirrored`, { hint: listHint });
  if (image.mirroring !== null) {
    if (!confirmed)
      throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `the remote copy of ${spec} would be deleted`, {
        hint: "To accept this, run the command again with --yes-i-really-mean-it.",
      });
    if (pool.mode === "pool") await removeJournal(rbd, image);
    else {
      await rbd.run("mirror", "image", "disable", spec, "--force");
      await makeMappable(asker, [image]);
    }
  }
  if (isWhollyMirrored(pool)) await setImageNote(rbd, image, "excluded", image.id);
}

/** Removes the journals that would keep Linux clients from mapping images that are no longer mirrored. */
async function makeMappable(asker: Asker, images: readonly SurveyedImage[]): Promise<void> {
  const clients = clientRecords(asker.cluster);
  for (const image of images.filter((one) => one.hasJournal && kernelUsers(one, clients).length > 0))
    await removeJournal(here(asker), image);
}

async function disablePool(asker: Asker, surveyed: SurveyedPool, confirmed: boolean): Promise<void> {
  const rbd = here(asker);
  const { pool, mode, peers } = surveyed;
  const images = surveyed.images.filter(({ mirroring }) => mirroring?.isEnabled);
  const secondary = images.filter(({ mirroring }) => !mirroring?.isPrimary);
  if (secondary.length > 0) {
    const names = secondary.map((one) => one.image).join(", ");
    throw new MicrocephError("REPLICATION_CONFLICT", `this site is not primary for ${names}`, {
      hint: say`disable mirroring at the other site first, which normally deletes these copies. If copies remain, or if you want to keep them, ${mayRun("rbd", { call: `mirror image promote --force ${pool}/IMAGE` })} for each copy. Then run this command again`,
      data: { pool },
    });
  }
  if (images.length > 0 && peers.length > 0 && !confirmed) {
    // Scripts for MicroCeph search the error for "in Image mirroring mode".
    const prefix = mode === "image" ? `the pool ${pool} is in Image mirroring mode, and ` : "";
    const sites = peers.map(({ site }) => site).sort();
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `${prefix}the copies of ${images.map(specOf).join(", ")} at ${sites.join(", ")} would be deleted, unless they were promoted there`,
      { hint: "To accept this, run the command again with --yes-i-really-mean-it." },
    );
  }
  if (Object.keys(surveyed.notes).length > 0) await setPoolNotes(asker, pool, {});
  for (const one of parentsFirst(images).reverse()) {
    if ((surveyed.namespaces[namespaceOf(one)] ?? mode) === "image")
      await rbd.run("mirror", "image", "disable", specOf(one));
  }
  await makeMappable(asker, surveyed.images);
  for (const namespace of mirroredNamespaces(surveyed))
    await rbd.run("mirror", "pool", "disable", `${pool}/${namespace}`);
  const part = async (): Promise<void> => {
    for (const { uuid } of (await rbd.pool(pool)).peers) {
      await rbd.run("mirror", "pool", "peer", "remove", pool, uuid);
    }
    await rbd.run("mirror", "pool", "disable", pool);
  };
  // The other site's daemon enters itself as a peer until it sees, within half a minute, that mirroring has ended.
  await whileRefused(["EBUSY"], part, {
    deadlineMs: handOverMs,
    intervalMs: pollIntervalMs,
    signal: asker.signal,
  });
}

const remoteImage = z.object({ mirroring: z.object({ global_id: z.string(), primary: z.boolean() }) });

/** An imported site is asked directly, because its daemon's reports arrive late, and it may run no daemon. */
async function withoutPrimary(
  { cluster, ceph, signal }: Asker & { readonly ceph: CephCommands },
  { peers }: SurveyedPool,
  images: readonly SurveyedImage[],
): Promise<SurveyedImage[]> {
  const sites = peers.filter(({ site }) => site in importsOf(cluster));
  if (sites.length === 0)
    return images.filter((one) => !isPrimaryElsewhere(one) && !isSplitBrain(one.mirroring?.local));
  const left = new Set(images);
  for (const { site } of sites) {
    const remote = await remoteOf(ceph, site, { deadlineMs: callMs, signal });
    await CephProgram.foreign(pathsOf(cluster), remote, async (program) => {
      for (const image of left) {
        const info = await rbdAt(program, signal).json("info", specOf(image)).catch(tolerate("ENOENT"));
        const there = remoteImage.safeParse(info).data?.mirroring;
        if (there?.primary && there.global_id === image.mirroring?.globalId) left.delete(image);
      }
    });
  }
  return [...left];
}

/** Whether this site's daemon keeps the copy up to date, and no kernel is known to have written past the mirror. */
function isHealthyCopy(image: SurveyedImage): boolean {
  const report = image.mirroring?.local;
  const isFollowing = report?.isUp === true && ["replaying", "syncing"].includes(report.state);
  return isFollowing && image.kernelClients.length === 0 && bypassedAt(image) === null;
}

/**
 * Copies images again from the other site; what was written here alone is lost. A request for a whole pool skips the
 * healthy copies. Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED, REPLICATION_CONFLICT, CONSENT_NEEDED.
 */
export const resyncReplication: Handler<"resyncReplication"> = async (request, asker) => {
  const { pool, image, confirmed, repeat } = request;
  const surveyed = await mirroredPool(asker, pool);
  const copies = surveyed.images.filter(
    ({ image: name, mirroring }) =>
      mirroring?.isEnabled && !mirroring.isPrimary && (image === undefined || name === image),
  );
  if (copies.length === 0) {
    throw new MicrocephError(
      "NOT_FOUND",
      `nothing in ${image === undefined ? pool : `${pool}/${image}`} can be resynchronized: only a mirrored image whose primary copy is at the other site can be copied again`,
      { hint: listHint },
    );
  }
  const images = image === undefined ? copies.filter((one) => !isHealthyCopy(one)) : copies;
  if (images.length === 0) return { images: [] };
  const specs = images.map(specOf);
  if (!confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `changes to ${specs.join(", ")} that were written only at this site would be lost`,
    );
  }
  const complete = images.filter((one) => bypassedAt(one) === "this site").map(specOf);
  if (image === undefined && complete.length > 0) {
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `only this site has the writes of a Linux client to ${complete.join(", ")}, and a resync would erase them`,
      {
        hint: say`save those images${withCommand("rbd", { call: "export" })}. Then run this command for each image of the pool, as POOL/IMAGE`,
      },
    );
  }
  const orphaned = (await withoutPrimary(asker, surveyed, images)).map(specOf);
  if (orphaned.length > 0) {
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `no other site is known to be primary for ${orphaned.join(", ")}, so this site may have the newest data`,
      { hint: "Run `microceph replication promote rbd --remote SITE` at the site whose data you keep." },
    );
  }
  for (const one of images) {
    // A repeated request must not discard what the first request has transferred so far.
    if (isHealthyCopy(one) && isFirstTransfer(one.mirroring?.local ?? undefined)) continue;
    // Only a request for a single image includes a healthy copy, so nothing has been changed yet.
    if (isHealthyCopy(one) && !repeat) {
      throw new MicrocephError(
        "CONSENT_NEEDED",
        `Ceph reports that ${specOf(one)} is being mirrored normally. A resync deletes this site's copy, and transfers the whole image again.`,
        { hint: "Nothing was changed. To copy the image again, add --yes." },
      );
    }
    await here(asker).run("mirror", "image", "resync", specOf(one));
  }
  return { images: specs };
};
