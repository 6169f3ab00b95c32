import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileNamingOf } from "#features/storage/share-volumes/file-naming.ts";
import { hasOneOwner } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { fileOwnerId } from "#features/storage/share-volumes/stored-shares.ts";
import type { CephWork } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import {
  type Credentials,
  digestOf,
  type ImportSource,
  identityOf,
  knownHostsFile,
  openingOf,
  sourceTitle,
} from "./sources.ts";

// rclone's errors name its own functions and the protocol's steps, so the usual ones are explained here.

const explanations: readonly { readonly pattern: RegExp; readonly reason: string; readonly hint: string }[] =
  [
    {
      pattern: /logon is invalid|unable to authenticate/,
      reason: "it does not accept the user's name with this password or key",
      hint: "Use the name and the password that the user has on that server.",
    },
    {
      pattern: /Network Name Not Found/,
      reason: "it has no share with this name",
      hint: "Check the name of the share in the source's address.",
    },
    {
      pattern: /initialize SMB: permission denied/,
      reason: "it does not let this user open the share",
      hint: "Name a user who may read the share, as in smb://USER@HOST/SHARE. Without a user, the import signs in as a guest.",
    },
    {
      pattern: /directory not found/,
      reason: "it has no such folder",
      hint: "Check the path in the source's address, and the folder that you have chosen to import.",
    },
  ];

/** `state` is the directory with the servers' host keys. */
export function sourceFailure(source: ImportSource, message: string, state: string): MicrocephError {
  const known = "host" in source ? explanations.find(({ pattern }) => pattern.test(message)) : undefined;
  const hint =
    source.kind === "ssh" && message.includes("key mismatch")
      ? `If you have reinstalled the server, delete the file ${knownHostsFile(source, state)}.`
      : known?.hint;
  const reason = known?.reason ?? message.replace(/^(?:error in ListJSON|NewFs): /, "");
  return new MicrocephError("IMPORT_SOURCE_FAILED", `cannot read ${sourceTitle(source)}: ${reason}`, {
    ...(hint !== undefined && { hint }),
  });
}

interface Places {
  readonly source: ImportSource;
  readonly secrets: Credentials;
  readonly share: Share;
  /** The folder in the share. */
  readonly to: readonly string[];
  /** Whether files are compared even if their size and time have not changed. */
  readonly checksum: boolean;
  /** Whether the imported files that the source has deleted move aside. */
  readonly movesDeleted: boolean;
  /** Whether to keep the folders that the source no longer has. */
  readonly keepsFolders: boolean;
  /** The earlier import whose files count as this source's, although its address or its disk was another one. */
  readonly continues: string | null;
}

const progress = z.object({
  listed: z.int().optional(),
  outage: z.string().optional(),
  copied: z.object({ files: z.int(), bytes: z.number() }).optional(),
});

/** Runs a task of `imports/tasks.py`, and returns its result. */
export async function runTask(
  task: "plan" | "copy",
  { source, secrets, share, to, ...choices }: Places,
  { cluster, daemon, signal, report }: CephWork,
  describe: (step: z.output<typeof progress>) => readonly [percent: number, step: string],
): Promise<unknown> {
  const paths = pathsOf(cluster);
  const state = join(daemon.settings.stateDir, "import");
  await mkdir(state, { recursive: true, mode: 0o700 });
  const owner = String(fileOwnerId);
  const request = {
    ...{ task, to, ...choices, fs: share.fs, root: share.path, spool: state },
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
  const privateMounts = source.kind === "disk" ? ["unshare", "--mount", "--propagation", "slave"] : [];
  let last = describe({});
  return runAsAdmin(
    paths,
    {
      name: "imports.tasks:run_task",
      request,
      failure: `could not import files into the share ${share.name}`,
      launcher: ["--pdeathsig", "TERM", ...privateMounts],
      refusalError: ({ code, message }) =>
        code === "IMPORT_SOURCE_FAILED"
          ? sourceFailure(source, message, state)
          : new MicrocephError(code, `the import has stopped: ${message}`),
      onProgress: (reported) => {
        const step = progress.safeParse(reported).data;
        if (step === undefined) return;
        if (step.outage === undefined) last = describe(step);
        // The server's own message can name a folder, which viewers may not learn.
        const known = explanations.find(({ pattern }) => pattern.test(step.outage ?? ""));
        const wait = `waiting for ${sourceTitle(source)}: ${known?.reason ?? "it cannot be read"}; `;
        report(last[0], (step.outage === undefined ? "" : wait) + last[1]);
      },
    },
    { deadlineMs: Number.POSITIVE_INFINITY, signal },
  );
}
