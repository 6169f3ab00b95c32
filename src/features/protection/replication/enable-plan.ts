import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say, type Text, toSee, withCommand } from "#health/text.ts";
import type { enableReplicationRequest } from "./contract.ts";
import { type ConnectedClient, kernelUsers, recordedKernelClients } from "./kernel-clients.ts";
import { namespaceOf, specOf } from "./site-rbd.ts";
import {
  isExcluded,
  isHalfConverted,
  isUnfinished,
  parentsFirst,
  type SurveyedImage,
  type SurveyedPool,
} from "./survey.ts";

type Request = Shape<typeof enableReplicationRequest>;
type Mode = "pool" | "image";

export interface EnableFacts {
  readonly own: SurveyedPool;
  /** Every mirrored pool of this site, because a clone's parent can be in any of them. */
  readonly pools: readonly SurveyedPool[];
  readonly remoteMode: Mode | null;
  readonly remotePools: readonly string[];
  /** The names of the other site's images in this pool. */
  readonly remoteImages: readonly string[];
  readonly clients: readonly ConnectedClient[];
}

export interface EnablePlan {
  /** Ceph's mirroring mode of the pool and of these namespaces, at both sites. */
  readonly mode: Mode;
  readonly namespaces: readonly string[];
  /** The images to mirror, each after its parent. */
  readonly images: readonly SurveyedImage[];
  /** The images that leave journal mode, each before its parent. */
  readonly converted: readonly SurveyedImage[];
  /** Sentences about what the owner would not expect. */
  readonly notes: readonly string[];
}

/** Throws USAGE for options that contradict each other. */
export function checkEnableRequest({ image, type, schedule }: Request): void {
  // Scripts for MicroCeph search the error for the first words.
  if (type === "snapshot" && image === undefined && schedule === undefined) {
    throw new MicrocephError(
      "USAGE",
      "Snapshot-based replication is only supported for individual RBD images, unless it has a schedule: specify POOL/IMAGE, or add an interval such as --schedule 5m",
    );
  }
  if (type === "journal" && schedule !== undefined)
    throw new MicrocephError("USAGE", "--schedule requires --type snapshot");
}

/** Decides before anything is changed. Throws NOT_FOUND, REPLICATION_CONFLICT, DATA_LOSS_UNCONFIRMED. */
export function planEnable(request: Request, facts: EnableFacts): EnablePlan {
  const { own } = facts;
  const { pool, remote, type } = request;
  const selected = selectImages(request, own);
  const isWhole = request.image === undefined;
  const isReturning = own.mode === "pool" && selected.every(isExcluded);
  const mode = type === "journal" && (isWhole || isReturning) ? "pool" : "image";
  const images = parentsFirst(selected.filter(({ mirroring }) => mirroring?.isPrimary !== false));
  if (type === "journal") refuseKernelClients(request, images, facts);
  refuseOtherMode(request, mode, facts);
  refuseUnmirroredParents(request, images, facts.pools);
  const bySnapshots = images.find(({ mirroring }) => mirroring?.type === "snapshot");
  if (type === "journal" && bySnapshots !== undefined)
    throw conflict(`${specOf(bySnapshots)} is already mirrored in snapshot mode`, pool);
  const converted =
    type === "snapshot" ? images.filter(({ mirroring }) => mirroring?.type === "journal").reverse() : [];
  refuseConversion(request, converted, facts.pools);
  const isAutomatic = isWhole && type === "snapshot" && !request.skip_auto_enable;
  const known = new Set([...own.images, ...own.unreadable].map(({ image }) => image));
  const incoming = facts.remoteImages.filter((name) => !known.has(name)).map((name) => `${pool}/${name}`);
  if (isAutomatic && own.notes.schedule === undefined && incoming.length > 0 && !request.confirmed) {
    throw conflict(
      `the images ${incoming.join(", ")} of ${remote} would be mirrored too, and would use space at this site`,
      pool,
      "To accept this, run the command again with --yes-i-really-mean-it. Otherwise, mirror single images, as POOL/IMAGE.",
    );
  }

  const secondary = selected.filter(({ mirroring }) => mirroring?.isPrimary === false);
  if (!isWhole && secondary.length > 0 && own.peers.length === 0) {
    const hint = say`to mirror it from here, first ${mayRun("rbd", { call: `mirror image promote ${pool}/${request.image}` })}`;
    throw conflict(`${pool}/${request.image} is not primary, so this site cannot send it`, pool, hint);
  }
  const notes = [
    ...secondary.map((one) => `${specOf(one)} was not changed, because it is not primary at this site.`),
    ...(isWhole ? own.images.filter(isExcluded) : []).map(
      (one) => `${specOf(one)} is not mirrored, because \`replication disable\` has excluded it.`,
    ),
    ...(isWhole ? own.unreadable : []).map(
      ({ image, error }) => `${pool}/${image} is not mirrored, because it cannot be read: ${error}`,
    ),
    ...images
      .filter(({ dataPool }) => dataPool !== null && !facts.remotePools.includes(dataPool))
      .map(
        (one) =>
          `The copy of ${specOf(one)} will not use the data pool ${one.dataPool}, because ${remote} has no such pool.`,
      ),
    ...(isAutomatic && incoming.length > 0
      ? [`The images ${incoming.join(", ")} of ${remote} are mirrored to this site.`]
      : []),
    ...(isAutomatic
      ? [`Further images of ${pool} are mirrored automatically, from the site that has them.`]
      : []),
  ];
  const namespaces = isWhole ? Object.keys(own.namespaces) : selected.map(namespaceOf).filter(Boolean);
  return { mode, namespaces, images, converted, notes };
}

/**
 * Groups a plan's images with their clones. One family at a time lacks its copies during a conversion. The families that
 * need no change come last, so that a repeated request continues where the previous one has ended.
 */
export function familiesOf({ images, converted }: EnablePlan): SurveyedImage[][] {
  const roots = new Map<string, string>();
  for (const one of images) roots.set(specOf(one), roots.get(one.parent ?? "") ?? specOf(one));
  const isDone = (family: readonly SurveyedImage[]): number =>
    Number(family.every((one) => one.mirroring?.isEnabled && !converted.includes(one)));
  return [...Map.groupBy(images, (one) => roots.get(specOf(one))).values()].sort(
    (a, b) => isDone(a) - isDone(b),
  );
}

function conflict(message: string, pool: string, hint?: string | Text): MicrocephError {
  return new MicrocephError("REPLICATION_CONFLICT", message, { data: { pool }, ...(hint && { hint }) });
}

function bySnapshotsCommand(resource: string, remote: string): string {
  return `\`microceph replication enable rbd ${resource} --remote ${remote} --type snapshot --schedule 5m\``;
}

function selectImages(request: Request, { pool, images, unreadable }: SurveyedPool): SurveyedImage[] {
  if (request.image === undefined) {
    return images.filter((one) =>
      request.skip_auto_enable
        ? one.mirroring !== null || isHalfConverted(one) || (request.type === "journal" && one.hasJournal)
        : !isExcluded(one) && !isUnfinished(one),
    );
  }
  const named = images.filter(({ image }) => image === request.image);
  if (named.length > 0) return named;
  const error = unreadable.find(({ image }) => image === request.image)?.error;
  if (error !== undefined) throw conflict(`${pool}/${request.image} cannot be read: ${error}`, pool);
  throw new MicrocephError("NOT_FOUND", `there is no image ${pool}/${request.image}`, {
    hint: toSee("the images", "rbd", { call: `ls ${pool}` }),
  });
}

function refuseKernelClients(
  { pool, image, remote, skip_auto_enable }: Request,
  images: readonly SurveyedImage[],
  { own, clients }: EnableFacts,
): void {
  const uses = images.flatMap((one) => {
    const users = kernelUsers(one, clients);
    return users.length === 0 ? [] : `${specOf(one)} (${users.join(", ")})`;
  });
  const later = image === undefined && !skip_auto_enable ? recordedKernelClients(clients, pool, null) : [];
  if (uses.length === 0 && later.length > 0) uses.push(`the images of ${pool} (${later.join(", ")})`);
  if (uses.length === 0) return;
  const resource = image === undefined || own.mode === "pool" ? pool : `${pool}/${image}`;
  throw conflict(
    `a Linux kernel maps ${uses.join(", ")}. The kernel cannot write a journal, so in journal mode its writes would never reach ${remote}`,
    pool,
    `Mirror by snapshots instead: ${bySnapshotsCommand(resource, remote)}.`,
  );
}

function refuseOtherMode(request: Request, mode: Mode, { own, remoteMode }: EnableFacts): void {
  const { pool, remote } = request;
  // Leaving Ceph's mode `pool` changes no image.
  if (request.image === undefined && mode === "image") return;
  for (const [where, found] of [["here", own.mode] as const, [`at ${remote}`, remoteMode] as const]) {
    if (found === null || found === mode) continue;
    throw conflict(
      `the pool ${pool} is already mirrored ${found === "pool" ? "as a whole" : "image by image"} ${where}`,
      pool,
      `To mirror the whole pool by snapshots, run ${bySnapshotsCommand(pool, remote)}.`,
    );
  }
}

/** The other site creates a clone from its own copy of the parent. */
function refuseUnmirroredParents(
  { pool, remote }: Request,
  images: readonly SurveyedImage[],
  pools: readonly SurveyedPool[],
): void {
  const sent = pools.filter(({ peers }) => peers.some(({ site }) => site === remote));
  const mirrored = sent.flatMap((one) => one.images).filter(({ mirroring }) => mirroring?.isEnabled);
  const available = new Set([...images, ...mirrored].map(specOf));
  const clone = images.find(({ parent }) => parent !== null && !available.has(parent));
  if (clone === undefined) return;
  throw conflict(
    `${specOf(clone)} is a clone of ${clone.parent}, which is not mirrored to ${remote}`,
    pool,
    say`mirror ${clone.parent ?? "its parent"} first, or make the clone independent${withCommand("rbd", { call: `flatten ${specOf(clone)}` })}`,
  );
}

function refuseConversion(
  { pool, remote, confirmed }: Request,
  converted: readonly SurveyedImage[],
  pools: readonly SurveyedPool[],
): void {
  const specs = converted.map(specOf);
  const clone = pools
    .flatMap(({ images }) => images)
    .find(
      (one) => one.mirroring !== null && specs.includes(one.parent ?? "") && !specs.includes(specOf(one)),
    );
  if (clone !== undefined) {
    throw conflict(
      `${clone.parent} cannot leave journal mode while its clone ${specOf(clone)} is mirrored`,
      pool,
      say`make the clone independent${withCommand("rbd", { call: `flatten ${specOf(clone)}` })}, or stop mirroring the clone first`,
    );
  }
  if (specs.length === 0 || confirmed) return;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `${remote} would delete its copies of ${specs.join(", ")}, which are mirrored in journal mode, and then copy the images again`,
    { hint: "To accept this, run the command again with --yes-i-really-mean-it." },
  );
}
