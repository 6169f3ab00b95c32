import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { tolerate } from "#ceph/command/arguments.ts";
import { adminConnection, CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { poolRequest } from "#features/storage/pools/contract.ts";
import { createPool } from "#features/storage/pools/new-pools.ts";
import { holdsOn, type KnowsHolds } from "#features/storage/snapshots/holds.ts";
import { shortage, writableBytes } from "#features/storage/snapshots/restoring/restore-space.ts";
import { hasImage, type ReachesSources } from "#features/storage/snapshots/sources.ts";
import { snapshotStore } from "#features/storage/snapshots/store.ts";
import { shellWord } from "#ids/shell-word.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { nestedTask } from "#python/task.ts";
import { type DefinitionOf, sample, sourceSettings } from "../catalog.ts";
import type { Layout } from "../contract.ts";
import { recordedId, recordingLoss, storedRequest } from "../restoring/restore-damage.ts";
import { shortageError } from "../restoring/restore-files.ts";
import { candidateNames, type Outcome, type Restoring } from "../restoring/restoring.ts";
import { checksumFile, saveChecksums } from "../saving/checksums.ts";
import type { BackupSource, Saved, Saving } from "../saving/make-backup.ts";
import { messagesOf, saveParts } from "../saving/save-parts.ts";
import { confirmFrozen, frozenState } from "./frozen-image.ts";
import { type SnapshotOwner, withSnapshot } from "./source-snapshot.ts";

type Image = DefinitionOf<"image">;

const imageFile = "disk.img";
/** A restored image has this name until it is complete. A restore from a snapshot uses the same prefix. */
export const partialPrefix = "microceph-restore-";
/** The key in an unfinished image's metadata that holds the offset from which its restore continues. */
const progressKey = "microceph-restored-bytes";
const listTimeoutMs = 120_000;

const namespaces = z.array(z.object({ name: z.string() }));
const poolSettings = z.array(z.object({ name: z.string(), value: z.string() }));
const measurement = z.object({ shortage: shortage.nullable() });
const savedImage = z.object({ id: z.string(), metadata: sourceSettings, is_snapshot_removed: z.boolean() });
const imageRows = z.array(
  z.object({
    image: z.string(),
    id: z.string().optional(),
    size: z.number(),
    snapshot: z.string().optional(),
  }),
);

/** `POOL` or `POOL/NAMESPACE`. */
export function containerOf({ pool, namespace }: Pick<Image, "pool" | "namespace">): string {
  return namespace === "" ? pool : `${pool}/${namespace}`;
}

/** The images of a pool and of its namespaces. */
export async function imageBackups(
  cluster: ReachesSources & KnowsHolds,
  pool: string,
  owner: SnapshotOwner,
  layout: Layout,
): Promise<BackupSource[]> {
  const rbd = CephProgram.own(pathsOf(cluster));
  const call = { deadlineMs: listTimeoutMs, signal: owner.signal };
  const listed = parseAnswer(
    "rbd namespace ls",
    namespaces,
    await rbd.json("rbd", ["namespace", "ls", pool], call),
  );
  const sources: BackupSource[] = [];
  for (const namespace of ["", ...listed.map(({ name }) => name)]) {
    const place = [containerOf({ pool, namespace })];
    // The long listing leaves out an image that cannot be opened, and such an image has to fail visibly.
    const [names, rows] = await Promise.all([
      rbd.json("rbd", ["ls", ...place], call),
      rbd.json("rbd", ["ls", "--long", ...place], call).catch(() => []),
    ]);
    const rowsByName = Map.groupBy(imageRows.safeParse(rows).data ?? [], ({ image }) => image);
    for (const name of parseAnswer("rbd ls", z.array(z.string()), names)) {
      if (name.startsWith(partialPrefix)) continue;
      const own = rowsByName.get(name);
      const { size = 0, id } = own?.find(({ snapshot }) => snapshot === undefined) ?? {};
      const found = { bytes: size, snapshots: own?.flatMap(({ snapshot }) => snapshot ?? []) };
      const source = imageBackup(cluster, { kind: "image", pool, namespace, name }, found, owner, layout);
      sources.push({ ...source, ...(id && { sourceId: id }) });
    }
  }
  return sources;
}

function imageBackup(
  cluster: ReachesSources & KnowsHolds,
  definition: Image,
  { bytes, snapshots }: { readonly bytes: number; readonly snapshots: readonly string[] | undefined },
  owner: SnapshotOwner,
  layout: Layout,
): BackupSource {
  const node = cluster.deps.cephNode;
  const target = { kind: "image", pool: containerOf(definition), name: definition.name } as const;
  const spec = `${target.pool}/${target.name}`;
  const image = { ...target, target };
  const saveFrom = async (
    snapshot: string | null,
    saving: Saving,
    onVerified?: (isRemoved: boolean) => void,
  ): Promise<Saved> => {
    if (holdsOn(cluster, target).some(({ inPlace }) => inPlace))
      throw new MicrocephError("BACKUP_INCOMPLETE", "the image is being restored from a snapshot");
    const { paths } = node.deps;
    const settings = { ...readSettings(), keyring: paths.adminKeyring };
    const request = { ...definition, conf: paths.cephConf, settings, snapshot };
    if (layout === "parts") {
      const parts = saveParts(saving, "backup.image_parts:save_image", "/disk", request);
      const { saved, messages } = await parts.catch(explainTimeout);
      const { id, metadata, is_snapshot_removed } = savedImage.parse(messagesOf(messages, "image")[0]);
      onVerified?.(is_snapshot_removed);
      return { ...saved, settings: metadata, sourceId: id };
    }
    const saved = await saveFile(paths, snapshot === null ? spec : `${spec}@${snapshot}`, saving).catch(
      explainTimeout,
    );
    const task = { name: "backup.image_metadata:read", request: { ...definition } };
    const metadata = await runAsAdmin(paths, task, { deadlineMs: listTimeoutMs, signal: owner.signal });
    return { ...saved, settings: sourceSettings.parse(metadata) };
  };
  return {
    source: `image:${spec}`,
    definition,
    ...(layout === "parts" && { layout }),
    bytes,
    save: async (saving) => {
      const frozen = await frozenState(node, image, owner.signal);
      if (frozen === null)
        return withSnapshot(
          snapshotStore(node, image),
          owner,
          (name, onVerified) => saveFrom(name, saving, onVerified),
          snapshots,
        ).catch((error: unknown) => {
          if (!isMicrocephError(error, "REPLICATION_CONFLICT")) throw error;
          throw new MicrocephError(
            "BACKUP_INCOMPLETE",
            `the image is a read-only copy of another site's image. Back it up at that site, and change the plan with --exclude ${shellWord(`image:${spec}`)}`,
          );
        });
      const saved = await saveFrom(null, saving);
      await confirmFrozen(node, image, frozen, owner.signal);
      return saved;
    },
  };
}

function readSettings(): Record<string, string> {
  return {
    // Recording the time of the access is a write, which would wait in a full pool.
    rbd_atime_update_interval: "0",
    // This limits each request, so neither the image's size nor the target's speed matters.
    rados_osd_op_timeout: String(policyDelayMs("unreadableSource") / 1000),
    rbd_invalidate_object_map_on_timeout: "false",
  };
}

/** librados and `rbd` name ETIMEDOUT by its number, and restic's own errors do not. */
function explainTimeout(error: unknown): never {
  if (!isMicrocephError(error, "PROGRAM_FAILED") || !/\[errno 110\]|\(110\) /.test(error.message))
    throw error;
  const text = "Ceph did not return the image's data in time. The cluster's status shows the cause";
  throw new MicrocephError("BACKUP_INCOMPLETE", text, { cause: error });
}

async function saveFile(
  paths: Pick<CephPaths, "cephConf" | "adminKeyring">,
  spec: string,
  saving: Saving,
): Promise<Saved> {
  const { repository, restic, onMessage } = saving;
  const path = `/${imageFile}`;
  const options = Object.entries(readSettings()).map(([name, value]) => `--${name}=${value}`);
  const read = ["rbd", ...adminConnection(paths), ...options, "export", "--no-progress", spec, "-"];
  const resultFile = join(repository.workDirectory, "image.json");
  const copy = nestedTask({
    name: "backup.image:export_image",
    request: { from: read, path, result_file: resultFile, checksum_file: checksumFile(saving) },
  });
  // Unlike a pipe, this makes restic store nothing if the export fails.
  const argv = [...restic, `--stdin-filename=${imageFile}`, "--stdin-from-command", "--", ...copy.argv];
  await repository.run({ argv, env: copy.env }, { onMessage });
  await saveChecksums(saving);
  return { path, samples: [sample.parse(JSON.parse(await readFile(resultFile, "utf8")))] };
}

/** Throws RESTORE_REFUSED if the image, without its holes, does not fit into the pool that would store its data. */
async function requireSpace({ pool, name }: Image, restoring: Restoring): Promise<void> {
  const { work, repository } = restoring;
  const { daemon, cluster, signal } = work;
  const settings = await CephProgram.own(pathsOf(cluster)).json("rbd", ["config", "pool", "list", pool], {
    signal,
  });
  const dataPool = parseAnswer("rbd config pool list", poolSettings, settings).find(
    (one) => one.name === "rbd_default_data_pool",
  )?.value;
  const request = {
    ...storedRequest(restoring),
    pool: dataPool || pool,
    writable: await writableBytes(daemon, signal),
  };
  const result = await repository.run({ name: "backup.contents:measure_stream", request });
  const lack = measurement.parse(result).shortage;
  if (lack !== null) throw shortageError(lack, { kind: "image", pool, name });
}

/** The image gets its name only when it is complete, and Ceph refuses a name that is in use. */
export async function restoreImage(image: Image, restoring: Restoring): Promise<Outcome> {
  const { work, repository, resumed, remember } = restoring;
  const { cluster, ceph, signal } = work;
  const node = cluster.deps.cephNode;
  const rbd = CephProgram.own(node.deps.paths);
  const call = { deadlineMs: listTimeoutMs, signal };
  const container = containerOf(image);
  if (!(await ceph.pools(call)).some(({ name }) => name === image.pool))
    await createPool(cluster, poolRequest.parse({ name: image.pool }), signal);
  if (image.namespace !== "")
    await rbd.text("rbd", ["namespace", "create", container], call).catch(tolerate("EEXIST"));

  const partialName = `${partialPrefix}${recordedId(restoring)}`;
  const partial = `${container}/${partialName}`;
  const finish = async (spec: string): Promise<Outcome> => {
    await rbd.text("rbd", ["image-meta", "remove", spec, progressKey], call).catch(tolerate("ENOENT"));
    return { to: `image:${spec}` };
  };
  if (resumed.name !== undefined) {
    const isRenamed =
      !(await hasImage(node, partial, signal)) && (await hasImage(node, resumed.name, signal));
    if (isRenamed) return finish(resumed.name);
    remember({ name: undefined });
  }
  const specs = candidateNames(image.name, restoring).map((name) => `${container}/${name}`);
  for (const spec of specs) {
    if (await hasImage(node, spec, signal)) continue;
    if (!(await hasImage(node, partial, signal))) await requireSpace(image, restoring);
    const { cephConf: conf, adminKeyring: keyring } = node.deps.paths;
    const destination = { conf, keyring, pool: image.pool, namespace: image.namespace, name: partialName };
    await repository.run(
      {
        name: "backup.image:import_image",
        request: {
          ...storedRequest(restoring),
          ...destination,
          progress_key: progressKey,
          metadata: restoring.entry.settings ?? {},
        },
      },
      { onMessage: recordingLoss(restoring) },
    );
    remember({ name: spec });
    await rbd.text("rbd", ["rename", partial, spec], call);
    return finish(spec);
  }
  return { skipped: `the image ${specs.at(-1)} already exists`, exists: true };
}
