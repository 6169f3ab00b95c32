import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { runOnAdminMount } from "../../../ceph/command/admin-mount.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { jsonIn } from "../../../ids/json.ts";
import type { CephWork } from "../../../node/define-job.ts";
import { fileNamingOf } from "../../storage/share-volumes/file-naming.ts";
import { hasOneOwner } from "../../storage/share-volumes/rights.ts";
import type { Share } from "../../storage/share-volumes/share-schema.ts";
import { fileOwnerId } from "../../storage/share-volumes/stored-shares.ts";
import { sourceFailure } from "./source-failure.ts";
import { type Credentials, digestOf, type ImportSource, identityOf, openingOf } from "./sources.ts";

interface Places {
  readonly source: ImportSource;
  readonly secrets: Credentials;
  readonly share: Share;
  /** The folder in the share. */
  readonly to: readonly string[];
  /** Whether files are compared even if their size and time have not changed. */
  readonly checksum: boolean;
}

const progress = z.object({
  listed: z.int().optional(),
  copied: z.object({ files: z.int(), bytes: z.number() }).optional(),
});

const taskError = z.object({
  error: z.object({
    code: z.enum(["IMPORT_SOURCE_FAILED", "IMPORT_REFUSED", "IMPORT_INCOMPLETE", "CANCELLED"]),
    message: z.string(),
  }),
});

/** Runs a task of `share_import.py`, and returns its result. */
export async function runTask(
  task: "plan" | "copy",
  { source, secrets, share, to, checksum }: Places,
  { cluster, daemon, signal }: CephWork,
  onProgress: (step: z.output<typeof progress>) => void,
): Promise<unknown> {
  const { paths } = cluster.deps.cephNode.deps;
  const state = join(daemon.settings.stateDir, "import");
  await mkdir(state, { recursive: true, mode: 0o700 });
  const owner = String(fileOwnerId);
  const request = {
    ...{ task, to, checksum, fs: share.fs, root: share.path, spool: state },
    options: {
      client_mount_uid: owner,
      client_mount_gid: owner,
      client_permissions: "false",
      // Without the cache, a file is read back from the OSDs.
      client_oc: "false",
      // An import does not return to a file, so the default of 16,384 cached inodes would only use memory.
      client_cache_size: "1024",
    },
    id: digestOf([identityOf(source), source.folder, to]),
    source: await openingOf(source, secrets, { run: paths.run, state }, signal),
    identity: identityOf(source),
    folder: source.folder,
    naming: fileNamingOf(share),
    hasOneOwner: hasOneOwner(share),
  };
  const output = await runOnAdminMount(
    paths,
    {
      module: "share_import",
      directory: import.meta.dirname,
      request,
      failure: `could not import files into the share ${share.name}`,
      launcher: source.kind === "disk" ? ["unshare", "--mount", "--propagation", "slave"] : [],
      onLine: (line) => {
        const step = progress.safeParse(jsonIn(line)).data;
        if (step !== undefined) onProgress(step);
      },
    },
    { deadlineMs: Number.POSITIVE_INFINITY, signal },
  );
  const result: unknown = JSON.parse(output);
  const { code, message = "" } = taskError.safeParse(result).data?.error ?? {};
  if (code === undefined) return result;
  if (code !== "IMPORT_SOURCE_FAILED") throw new MicrocephError(code, `the import has stopped: ${message}`);
  throw sourceFailure(source, message, state);
}
