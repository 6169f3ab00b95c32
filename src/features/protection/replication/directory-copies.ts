// What `mirrors/copies.py` checks and changes in the copies of mirrored directories.

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import type { ForeignAccess } from "#ceph/command/rbd.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { isShareFailover } from "#features/storage/share-volumes/received-copy.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { afterStep, comparisonStep, unverified, type Verification } from "./copy-verification.ts";
import { subvolumeAround } from "./directories.ts";
import { listRemotes, remoteOf } from "./remotes.ts";
import { type Asker, callMs } from "./site-rbd.ts";

const taskTimeoutMs = 240_000;
/** How long one check compares the snapshots of a file system. The next check continues the comparison. */
const comparisonSeconds = 20;
/** If the link fails during an inspection, the task hangs and delays the report of that failure. */
const inspectionTimeoutMs = 60_000;

function runTask({ cluster, signal }: Asker, request: object, deadlineMs = taskTimeoutMs): Promise<unknown> {
  return runAsAdmin(pathsOf(cluster), { name: "mirrors.copies:work", request }, { deadlineMs, signal });
}

const obstacle = z.object({ changed: z.string().nullable() }).nullable();

/**
 * cephfs-mirror deletes whatever its destination has beyond the source. So the destination must be missing, empty, or
 * an unchanged copy of this directory. If mirroring was paused for changes that are now gone, this resumes it.
 * Throws REPLICATION_CONFLICT, and USAGE for a path that cannot have snapshots.
 */
export async function prepareDestination(
  asker: Asker,
  { fs, path, isMirrored }: { readonly fs: string; readonly path: string; readonly isMirrored: boolean },
  site: string,
  remote: ForeignAccess,
): Promise<void> {
  const subvolume = subvolumeAround(path);
  if (subvolume !== null && !isMirrored) {
    throw new MicrocephError(
      "USAGE",
      `${path} lies inside a subvolume, so it has no snapshots of its own, and nothing would be copied`,
      { hint: `Mirror the whole subvolume, with \`--dir-path ${subvolume}\`.` },
    );
  }
  const found = obstacle.parse(await runTask(asker, { action: "prepare", fs, path, isMirrored, remote }));
  if (found === null) return;
  const data = { volume: fs, path, remote: site };
  if (isShareFailover(path, found.changed)) {
    const stop = `Run \`microceph replication disable cephfs --volume ${fs} --dir-path ${path}\` at this site. `;
    throw new MicrocephError(
      "REPLICATION_CONFLICT",
      `the share in ${path} of ${fs} has failed over to ${site}, and mirroring would overwrite it`,
      {
        hint: `${isMirrored ? stop : ""}At ${site}, save the share's new and changed files, and remove the share with --delete-files. Then run this command again.`,
        data,
      },
    );
  }
  const [content, remedy] =
    found.changed === null
      ? ["holds other data", "save what you need from that directory, and then rename or remove"]
      : [
          `has been changed since it was last mirrored (for example, ${found.changed})`,
          "move the new and changed files out of that directory, or rename",
        ];
  throw new MicrocephError(
    "REPLICATION_CONFLICT",
    `${path} of ${fs} at ${site} ${content}, which mirroring would overwrite or delete`,
    {
      hint: `At ${site}, ${remedy} the directory, subvolume or share. Then run this command again.`,
      data,
    },
  );
}

const heldDirectory = z.object({ volume: z.string(), path: z.string(), site: z.string(), file: z.string() });
/** A directory that this site receives, and whose mirroring is paused because `file` was written at this site. */
export type HeldDirectory = z.output<typeof heldDirectory>;

/** Pauses the mirroring of each received directory that was changed at this site, and returns all paused directories. */
export async function guardReceivedDirectories(asker: Asker): Promise<HeldDirectory[]> {
  const { cluster, signal } = asker;
  const fileSystems = await fileSystemsOf(commandsOf(cluster), { deadlineMs: callMs, signal });
  const volumes = fileSystems.filter(({ active }) => active.length > 0).map(({ name }) => name);
  if (volumes.length === 0) return [];
  const held = z.array(heldDirectory).parse(await runTask(asker, { action: "guard", volumes }));
  if (held.length === 0) return [];
  // A site that was removed cannot write here any more.
  const remotes = await listRemotes(cluster, signal);
  return held.filter(({ site }) => remotes.some(({ name, exported }) => exported && name === site));
}

/** What the source site knows about the copy of a directory. */
export interface CopyCheck extends Pick<Verification, "verifiedAt" | "difference"> {
  /** A file that was written at the other site, which has therefore paused the mirroring. */
  readonly heldFor?: string | null;
  /** Why the copy could not be read. */
  readonly error?: string;
}

const inspection = z.record(
  z.string(),
  z.object({ heldFor: z.string().nullable(), compared: comparisonStep.nullable() }),
);

/** Verifies and repairs the copies of one file system's directories. */
export class SentDirectories {
  readonly #fs: string;
  readonly #site: string;
  #checks = new Map<string, Verification & CopyCheck>();
  /** True if the other site knows that it receives no directory. */
  #isIdle = false;

  constructor(fs: string, site: string) {
    this.#fs = fs;
    this.#site = site;
  }

  /** Also gives the other site the list of the directories that it must guard. */
  async check(asker: Asker, paths: readonly string[]): Promise<ReadonlyMap<string, CopyCheck>> {
    this.#checks = new Map(paths.map((path) => [path, this.#checks.get(path) ?? unverified]));
    if (this.#isIdle && paths.length === 0) return this.#checks;
    this.#isIdle = false;
    try {
      await this.#inspect(asker);
      this.#isIdle = paths.length === 0;
      return this.#checks;
    } catch (cause) {
      asker.signal.throwIfAborted();
      const error = messageOf(cause).slice(0, 200);
      return new Map([...this.#checks].map(([path, known]) => [path, { ...known, error }]));
    }
  }

  async #inspect(asker: Asker): Promise<void> {
    const call = { deadlineMs: callMs, signal: asker.signal };
    const remote = await remoteOf(commandsOf(asker.cluster), this.#site, call);
    const fromIds = Object.fromEntries([...this.#checks].map(([path, { fromId }]) => [path, fromId]));
    const sites = { fs: this.#fs, remote };
    const request = { ...sites, fromIds, localName: remote.importer, seconds: comparisonSeconds };
    const found = inspection.parse(
      await runTask(asker, { action: "inspect", ...request }, inspectionTimeoutMs),
    );
    for (const [path, { heldFor, compared }] of Object.entries(found)) {
      const before = this.#checks.get(path) ?? unverified;
      const { verification, needsRepair } =
        compared === null ? { verification: before, needsRepair: false } : afterStep(before, compared);
      this.#checks.set(path, { ...verification, heldFor });
      if (compared === null || !needsRepair || heldFor !== null) continue;
      if ((await runTask(asker, { action: "repair", ...sites, path, id: compared.newestId })) !== true)
        continue;
      this.#checks.set(path, { ...verification, repairedId: compared.newestId });
      asker.cluster.deps.log.info(
        { fs: this.#fs, path, file: verification.difference },
        "cephfs-mirror has missed a change, so the directory's snapshot is copied again",
      );
    }
  }
}
