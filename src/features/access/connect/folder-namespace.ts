import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say, withCommand, worded } from "#health/text.ts";
import { pathOf } from "./storage-plan.ts";

// Only the metadata servers know paths. The OSDs can tell a folder's data from the rest of the file system only if that
// data is in a RADOS namespace of its own.

interface Folder {
  readonly fs: string;
  readonly folder: string;
}

/**
 * Makes all files of an existing folder go to the folder's own namespace. Idempotent. Throws SHARE_EXPOSED if the folder
 * already has files elsewhere, PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function isolateFolder(
  paths: AdminPaths,
  { fs, folder }: Folder,
  owner: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const path = pathOf({ folder });
  const task = {
    name: "ceph.folder_namespace:set_namespace",
    request: { fs, path, namespace: namespaceOf(folder) },
    failure: `could not set the layout of ${path} in ${fs}`,
  };
  if ((await runAsAdmin(paths, task, { signal })) !== true) throw unconfinableFolder({ fs, folder }, owner);
}

/** @param owner the client whose confined key already names the folder. A restore has then replaced that folder. */
export function unconfinableFolder({ fs, folder }: Folder, owner: string | undefined): MicrocephError {
  const path = pathOf({ folder });
  const data = { fs, folder };
  if (owner === undefined) {
    return new MicrocephError(
      "SHARE_EXPOSED",
      `the folder ${path} already has files, and a key that can read them could also read the data of every share in the file system ${fs}`,
      {
        hint: `Choose a new folder with --folder. To give a new client this folder and the shares' data, add \`--fs ${fs} --folder ${folder}\` and omit --narrow.`,
        data,
      },
    );
  }
  const options = `\`--fs ${fs} --folder ${folder}\``;
  return new MicrocephError(
    "SHARE_EXPOSED",
    `the key of ${owner} cannot read the files in ${path}, because that folder was replaced, for example by a restore`,
    {
      hint: say`${worded(say`${mayRun("removeClient", { name: owner })}`, say`disconnect ${owner}${withCommand("removeClient", { name: owner })}`)}, which keeps the files. Then connect ${owner} again with ${worded(say`${options}`, say`the same folder`)}, which also gives its key the data of the shares in ${fs}, or with a new {--folder|folder} into which you copy the files`,
      data,
    },
  );
}

export function namespaceOf(folder: string): string {
  return `folder.${folder}`;
}
