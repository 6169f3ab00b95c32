import { z } from "zod";
import { isRefusal, tolerate } from "#ceph/command/arguments.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import type { Handler } from "#node/feature.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { awaitEarlierMirror } from "./earlier-mirror.ts";
import { checkEnableRequest, familiesOf, planEnable } from "./enable-plan.ts";
import { ensureOwnPoolPeer, ensurePoolPeer } from "./peers.ts";
import { accessFor, remoteOf } from "./remotes.ts";
import { replicationOf } from "./replication.ts";
import { setSchedule } from "./schedules.ts";
import { claimSiteName } from "./site-name.ts";
import { callMs, here, type Rbd, rbdAt, removeJournal, specOf } from "./site-rbd.ts";
import { type SurveyedImage, type SurveyedPool, setImageNote, setPoolNotes, surveyPools } from "./survey.ts";

/**
 * Mirror a pool, or one image of it, with another site, in both directions. Cut off at any point, it completes when it is
 * asked for again. Throws NOT_FOUND, USAGE, REPLICATION_CONFLICT, DATA_LOSS_UNCONFIRMED, what Ceph refuses.
 */
export const enableReplication: Handler<"enableReplication"> = async (request, asker) => {
  checkEnableRequest(request);
  const { cluster, signal } = asker;
  const { pool, image, type, schedule } = request;
  const call = { deadlineMs: callMs, signal };
  const remote = await remoteOf(asker.ceph, request.remote, call);
  const pools = await surveyPools(asker, pool);
  const own = pools.find((one) => one.pool === pool);
  if (own === undefined) {
    throw new MicrocephError("NOT_FOUND", `this site has no RBD pool named ${pool}`, {
      hint: `Run \`microceph pool list\` to see the pools, or create the pool with \`microceph pool create ${pool}\`.`,
    });
  }
  const paths = pathsOf(cluster);
  const rbd = here(asker);
  const back = await accessFor(cluster, request.remote, call);
  const plan = await CephProgram.foreign(paths, remote, async (program) => {
    const site = rbdAt(program, signal);
    const other = await site.pool(pool).catch((cause: unknown) => {
      if (!isRefusal(cause, "ENOENT")) throw cause;
      throw new MicrocephError("NOT_FOUND", `the site ${request.remote} has no pool ${pool}`, {
        cause,
        hint: `Run \`microceph pool create ${pool}\` at ${request.remote}.`,
        data: { pool, remote: request.remote },
      });
    });
    const remotePools = own.images.some(({ dataPool }) => dataPool !== null)
      ? z.array(z.string()).parse(await program.json("ceph", ["osd", "pool", "ls"], call))
      : [];
    const remoteMode = other.mode === "pool" || other.mode === "image" ? other.mode : null;
    const remoteImages = await imagesAt(site, pool);
    const plan = planEnable(request, {
      own,
      pools,
      remoteMode,
      remotePools,
      remoteImages,
      clients: clientRecords(cluster),
    });
    await awaitEarlierMirror(
      {
        pool,
        own: { name: remote.importer, rbd, isEnabled: own.mode !== null },
        other: { name: request.remote, rbd: site, isEnabled: remoteMode !== null },
        namesakes: plan.images.filter((one) => one.mirroring === null && remoteImages.includes(one.image)),
      },
      signal,
    );
    // An import by an earlier build did not set the name.
    await claimSiteName(asker.ceph, remote.importer, call);
    if (image === undefined) {
      // Store the pool's schedule at both sites before any image is converted. An image whose conversion is interrupted
      // is then still recognised as one that must be mirrored.
      const notes = { schedule, manual: request.skip_auto_enable ? "yes" : undefined };
      await setPoolNotes(asker, pool, notes, remote);
      await setPoolNotes(asker, pool, notes);
    }
    if (own.mode !== plan.mode) await rbd.run("mirror", "pool", "enable", pool, plan.mode);
    if (remoteMode !== plan.mode) await site.run("mirror", "pool", "enable", pool, plan.mode);
    // A daemon adds itself as a peer at the site that it connects to, and only this site's peer can be completed from here.
    await ensurePoolPeer(site, paths, pool, remote.importer, back);
    await ensureOwnPoolPeer(rbd, paths, pool, request.remote, remote);
    for (const namespace of plan.namespaces) {
      await site.run("namespace", "create", `${pool}/${namespace}`).catch(tolerate("EEXIST"));
      for (const at of [site, rbd])
        await at.run("mirror", "pool", "enable", `${pool}/${namespace}`, plan.mode);
    }
    if (type === "snapshot" && schedule === undefined) {
      const { site_name: otherName } = await site.pool(pool);
      if (!(await rbd.pool(pool)).peers.some(({ site_name }) => site_name === otherName))
        throw unknownSiteName(request.remote, otherName, pool, image);
    }
    return plan;
  });
  for (const family of familiesOf(plan)) {
    const converted = plan.converted.filter((one) => family.includes(one));
    for (const one of converted) {
      await setImageNote(rbd, one, "converting", one.id);
      await rbd.run("mirror", "image", "disable", specOf(one));
    }
    for (const one of family) {
      await setImageNote(rbd, one, "excluded", null);
      if (type === "journal") await mirrorByJournal(rbd, one, plan.mode);
      else await mirrorBySnapshots(rbd, one, schedule);
      const notes = converted.includes(one) ? { converting: one.id } : one.notes;
      await setImageNote(rbd, { ...one, notes }, "converting", null);
      await sendParentSnapshot(rbd, one, pools);
    }
  }
  return { ...(await replicationOf(asker, pool)), notes: plan.notes };
};

/** The images of a pool, as `NAME` or `NAMESPACE/NAME`. */
async function imagesAt(site: Rbd, pool: string): Promise<string[]> {
  const namespaces = z.array(z.object({ name: z.string() })).parse(await site.json("namespace", "ls", pool));
  const found = z.array(z.string()).parse(await site.json("ls", pool));
  for (const { name } of namespaces) {
    const images = z.array(z.string()).parse(await site.json("ls", `${pool}/${name}`));
    found.push(...images.map((image) => `${name}/${image}`));
  }
  return found;
}

function unknownSiteName(
  remote: string,
  cephName: string | undefined,
  pool: string,
  image: string | undefined,
): MicrocephError {
  return new MicrocephError(
    "REPLICATION_CONFLICT",
    `${remote} would never copy ${pool}/${image}, because that site is called ${cephName} in Ceph, and the pool has no peer with that name yet`,
    {
      data: { pool },
      hint: `Add a schedule, such as \`--schedule 1h\`. Alternatively, run \`microceph enable rbd-mirror\` at the site ${remote}, and repeat this command after a minute.`,
    },
  );
}

async function mirrorByJournal(rbd: Rbd, image: SurveyedImage, mode: "pool" | "image"): Promise<void> {
  if (image.mirroring?.isEnabled) return;
  const spec = specOf(image);
  if (!image.hasLock) await rbd.run("feature", "enable", spec, "exclusive-lock");
  if (!image.hasJournal) await rbd.run("feature", "enable", spec, "journaling");
  // In the mode `pool`, Ceph mirrors every image that has a journal.
  if (mode === "image") await rbd.run("mirror", "image", "enable", spec, "journal");
}

/** The image must not be mirrored in journal mode any more. */
export async function mirrorBySnapshots(
  rbd: Rbd,
  image: SurveyedImage,
  schedule: string | undefined,
): Promise<void> {
  const spec = specOf(image);
  const isEnabled = image.mirroring?.isEnabled === true && image.mirroring.type === "snapshot";
  // A journal that nobody reads would only slow the image down, and keep Linux from mapping it.
  if (image.hasJournal && !isEnabled) await removeJournal(rbd, image);
  if (schedule !== undefined) await setImageNote(rbd, image, "schedule", schedule);
  // The other site skips the mirror snapshots that are older than its peer, so an enabled image needs a new one.
  await rbd.run("mirror", "image", ...(isEnabled ? ["snapshot", spec] : ["enable", spec, "snapshot"]));
  if (schedule !== undefined) await setSchedule(rbd, image, schedule);
}

/** The snapshot that a new clone is made from reaches the other site only with its parent's next mirror snapshot. */
export async function sendParentSnapshot(
  rbd: Rbd,
  clone: SurveyedImage,
  pools: readonly SurveyedPool[],
): Promise<void> {
  const parent = pools.flatMap(({ images }) => images).find((one) => specOf(one) === clone.parent);
  if (parent?.mirroring?.type === "snapshot" && parent.mirroring.isPrimary)
    await rbd.run("mirror", "image", "snapshot", specOf(parent));
}
