import { setTimeout as delay } from "node:timers/promises";
import type { Draft, Shape } from "#api/contract/shape.ts";
import { hostsOfWatchers, imageWatchers } from "#ceph/command/rbd-watchers.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import type { Call } from "#node/call.ts";
import { type CephWork, defineJob, type JobKind } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { pollUntil } from "#process/wait-until.ts";
import { replicationEndpoints, type SiteReply, siteRequest } from "./contract.ts";
import { listFileReplication } from "./file-replication.ts";
import { forcePromotion } from "./forced-promotion.ts";
import { bypassedAt, type ConnectedClient, kernelUsers } from "./kernel-clients.ts";
import { forgetRemote, listRemotes } from "./remotes.ts";
import { isSnapshotPrimary, readSchedules, setSchedule } from "./schedules.ts";
import { type Asker, callMs, handOverMs, here, pollIntervalMs, specOf } from "./site-rbd.ts";
import {
  isPrimaryElsewhere,
  type SurveyedImage,
  type SurveyedPool,
  setImageNote,
  surveyPools,
} from "./survey.ts";

/** The rollback of one large image must not keep all the others waiting. */
const parallelForcedPromotions = 4;
/** Ceph's manager also opens an image for a moment, to take a scheduled mirror snapshot. */
const briefUseMs = 10_000;

/** Throws NOT_FOUND where nothing is mirrored with that site. */
export async function startTurn(job: typeof promoteSiteJob, asked: Shape<typeof siteRequest>, call: Call) {
  const { remote } = asked;
  if ((await mirroredWith(call, remote)).length > 0) return call.start(job, asked);
  throw new MicrocephError("NOT_FOUND", `no images are mirrored with a site named ${remote}`, {
    hint: "Run `microceph remote list` to see the sites, and `microceph replication list rbd` to see what is mirrored.",
    data: { remote },
  });
}

async function mirroredWith(asker: Asker, remote: string): Promise<SurveyedPool[]> {
  return (await surveyPools(asker)).filter(({ peers }) => peers.some(({ site }) => site === remote));
}

function mirroredImages(pools: readonly SurveyedPool[]): SurveyedImage[] {
  return pools.flatMap(({ images }) => images).filter(({ mirroring }) => mirroring?.isEnabled);
}

/**
 * The jobs of `replication promote` and `demote`: every image that is mirrored with that site is, or is not, written
 * here from now on. Run again it does what is left. Fails with REPLICATION_INCOMPLETE when one is left as it was.
 */
const siteJob = (to: "promote" | "demote"): JobKind<Draft<typeof siteRequest>, SiteReply> =>
  defineJob({
    kind: `replication.${to}`,
    request: siteRequest,
    result: replicationEndpoints.promoteSite.result,
    needs: "ceph",
    run: (asked, tools) => turnSite(to, asked, tools),
  });
export const promoteSiteJob = siteJob("promote");
export const demoteSiteJob = siteJob("demote");

async function turnSite(
  to: "promote" | "demote",
  { remote, force }: Shape<typeof siteRequest>,
  tools: CephWork,
): Promise<SiteReply> {
  const rbd = here(tools);
  const isForced = force && to === "promote";
  const turn = (image: SurveyedImage): Promise<unknown> =>
    isForced ? forcePromotion(tools, image) : rbd.run("mirror", "image", to, specOf(image));
  if (to === "demote") await prepareDemotion(tools, remote);
  let end = performance.now() + handOverMs;
  const changed = new Set<string>();
  let refused: string[] = [];
  for (;;) {
    const pools = await mirroredWith(tools, remote);
    const images = mirroredImages(pools);
    const left = images.filter(({ mirroring }) => mirroring?.isPrimary !== (to === "promote"));
    if (left.length === 0 || performance.now() > end) {
      if (to === "promote") await continueSchedules(tools, images, changed);
      const unreadable = pools.flatMap(({ pool, unreadable }) =>
        unreadable.map(({ image, error }) => `${pool}/${image}: ${error}`),
      );
      if (left.length + unreadable.length === 0) {
        const notes = to === "promote" ? incompleteCopies(images, remote) : [];
        return { remote, changed: [...changed].sort(), ...(notes.length > 0 && { notes }) };
      }
      const why = [...(refused.length > 0 ? refused : left.map(specOf)), ...unreadable].join("; ");
      throw new MicrocephError("REPLICATION_INCOMPLETE", `could not ${to} some images: ${why}`, {
        data: { remote, left: left.length + unreadable.length },
      });
    }
    refused = [];
    const queue = left.entries();
    const work = async (): Promise<void> => {
      for (const [at, image] of queue) {
        const spec = specOf(image);
        tools.report(Math.round((100 * (images.length - left.length + at)) / images.length), `${to} ${spec}`);
        try {
          await turn(image);
          // The time that one image has taken does not count against the others.
          if (!changed.has(spec)) end = performance.now() + handOverMs;
          changed.add(spec);
        } catch (error) {
          refused.push(`${spec}: ${messageOf(error)}`);
        }
      }
    };
    await Promise.all(Array.from({ length: isForced ? parallelForcedPromotions : 1 }, work));
    // Another site's demotion takes its time to arrive here.
    if (refused.length > 0) await delay(pollIntervalMs, undefined, { signal: tools.signal });
  }
}

function incompleteCopies(images: readonly SurveyedImage[], remote: string): string[] {
  return images
    .filter((image) => bypassedAt(image) === "other site")
    .map(
      (image) =>
        `${specOf(image)} lacks the writes of a Linux client. Only ${remote} has them, so save that site's image before you resync it.`,
    );
}

/** Refuses a demotion that would lose or fail a client's writes, and notes the schedules for the other site. */
async function prepareDemotion(tools: CephWork, remote: string): Promise<void> {
  const pools = await mirroredWith(tools, remote);
  const primary = mirroredImages(pools).filter(({ mirroring }) => mirroring?.isPrimary);
  refuseDemotion(primary, pools, remote, clientRecords(tools.cluster));
  await refuseOpenImages(tools, primary);
  const bySnapshots = primary.filter(isSnapshotPrimary);
  if (bySnapshots.length === 0) return;
  const schedules = await readSchedules(tools);
  for (const image of bySnapshots) {
    const schedule = schedules(image);
    // The demotion takes a mirror snapshot, which carries the note.
    if (schedule !== undefined) await setImageNote(here(tools), image, "schedule", schedule);
  }
}

/** A demoted image becomes read-only under a running virtual machine. Throws REPLICATION_CONFLICT. */
async function refuseOpenImages({ cluster, signal }: Asker, images: readonly SurveyedImage[]): Promise<void> {
  const open = new Map<string, string[]>(images.map((image) => [specOf(image), []]));
  const check = async (): Promise<true | undefined> => {
    for (const spec of open.keys()) {
      const { clients } = await imageWatchers(pathsOf(cluster), spec, signal);
      if (clients.length === 0) open.delete(spec);
      else open.set(spec, hostsOfWatchers(clients));
    }
    return open.size === 0 || undefined;
  };
  // The first round can take long, so it does not count against the time of a brief use.
  if (
    (await check()) ??
    (await pollUntil(check, { deadlineMs: briefUseMs, intervalMs: pollIntervalMs, signal }))
  )
    return;
  const names = [...open].map(([spec, hosts]) => `${spec} (${hosts.join(", ")})`).join(", ");
  throw new MicrocephError(
    "REPLICATION_CONFLICT",
    `clients are using ${names}, and their writes would fail after the demotion`,
    {
      hint: "Stop the virtual machines or programs that use those images, and run the command again. A client that was killed counts for another 30 seconds.",
    },
  );
}

/** Throws REPLICATION_CONFLICT. */
export function refuseDemotion(
  primary: readonly SurveyedImage[],
  pools: readonly SurveyedPool[],
  remote: string,
  clients: readonly ConnectedClient[],
): void {
  const mapped = primary.filter(({ kernelClients }) => kernelClients.length > 0);
  if (mapped.length > 0) {
    const names = mapped.map((one) => `${specOf(one)} (${one.kernelClients.join(", ")})`).join(", ");
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `a Linux kernel has mapped ${names}. The kernel would keep writing after the demotion, and those writes would never reach ${remote}`,
      { hint: "Unmount and unmap the images on those clients, and run the command again." },
    );
  }
  // After a forced promotion of the other site, this site's images must be demoted so that they can be copied again.
  const bypassed = primary.find((image) => {
    if (isPrimaryElsewhere(image) || image.mirroring?.type !== "journal") return false;
    const site = bypassedAt(image);
    // Earlier versions left no note when a kernel wrote past the journal.
    return site === null ? kernelUsers(image, clients).length > 0 : site === "this site";
  });
  if (bypassed === undefined) return;
  const isWhole = pools.some(({ pool, mode }) => pool === bypassed.pool && mode === "pool");
  throw new MicrocephError(
    "REPLICATION_CONFLICT",
    `the copy of ${specOf(bypassed)} at ${remote} may lack the writes of a Linux kernel`,
    {
      hint: `Copy it again first: \`microceph replication enable rbd ${isWhole ? bypassed.pool : specOf(bypassed)} --remote ${remote} --type snapshot --schedule 5m --yes-i-really-mean-it\`.`,
    },
  );
}

/** A schedule that this site has from an earlier time as the primary is replaced. */
async function continueSchedules(
  tools: CephWork,
  images: readonly SurveyedImage[],
  promoted: ReadonlySet<string>,
): Promise<void> {
  const noted = images.filter((image) => isSnapshotPrimary(image) && image.notes.schedule !== undefined);
  if (noted.length === 0) return;
  const schedules = await readSchedules(tools);
  for (const image of noted) {
    const [current, wanted = ""] = [schedules(image), image.notes.schedule];
    if (current === undefined || (promoted.has(specOf(image)) && current !== wanted))
      await setSchedule(here(tools), image, wanted);
  }
}

/** Throws NOT_FOUND, REMOTE_IN_USE. */
export const removeRemote: Handler<"removeRemote"> = async ({ name }, { cluster, signal }) => {
  const row = (await listRemotes(cluster, signal)).find((one) => one.name === name);
  if (row === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no site ${name}`, {
      hint: "Run `microceph remote list` to see the sites.",
    });
  const pools = (await mirroredWith({ cluster, signal }, name)).map(({ pool }) => pool);
  const files = await listFileReplication(cluster, signal);
  const volumes = files.filter(({ remotes }) => remotes.includes(name)).map(({ volume }) => volume);
  if (pools.length + volumes.length > 0) {
    throw new MicrocephError(
      "REMOTE_IN_USE",
      `the site ${name} is still used to mirror ${[...pools, ...volumes].join(", ")}`,
      {
        data: { pools, volumes },
      },
    );
  }
  await forgetRemote(cluster, name, { deadlineMs: callMs, signal });
  return { ...row, imported: false, exported: false };
};
