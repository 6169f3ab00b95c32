// The same random operations on a share and on a local directory. To replay one seed, or try another: SHARE_SEED=N.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import {
  DifferentialTrial,
  nfsAccess,
  readTree,
  type ShareAccess,
  shareSeeds,
  smbAccess,
  type Tree,
  untilServed,
} from "#test/lab/support/differential/trial.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { sambaPython } from "#test/lab/support/samba-python.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

/** The entries of a tree that are the given files and directories, or their streams. */
function only(tree: Tree, paths: readonly string[]): Tree {
  return Object.fromEntries(Object.entries(tree).filter(([path]) => paths.includes(ownerOf(path))));
}

function withoutStreams(tree: Tree): Tree {
  return Object.fromEntries(Object.entries(tree).filter(([path]) => !path.includes(":")));
}

const ownerOf = (path: string): string => path.replace(/:.*/, "");

rootSuite("a share, compared with a local directory", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let server: string;
  const microceph = (...args: string[]): Promise<string> => new LabCluster(lab).run("n1", ...args);
  const accessTo = (protocol: string, share: string): ShareAccess =>
    protocol === "smb" ? smbAccess(lab, "n1", server, share, "alice") : nfsAccess(lab, "n1", server, share);

  beforeAll(async () => {
    lab = await Lab.up("differ", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    server = (await lab.node("n1")).ip;
    await microceph("cluster", "bootstrap");
    await microceph("disk", "add", "loop,4G,1");
    await addUser(lab, "n1", "alice");
    await microceph("share", "create", "smb", "--recycle-bin", "none");
    await microceph("enable", "nfs", "--cluster-id", "shares", "--v4-min-version", "0");
    await microceph("share", "create", "nfs", "--nfs", "--client", server);
    await host.attachDisk("1G");
    await host.sh("microceph backup target add usb /mnt/usb/backup");
    await untilServed(lab, accessTo("nfs", "nfs"));
  });
  afterAll(() => lab?.down());

  it("resizes a read-only file by NFS only through a handle that is open for writing", async () => {
    const script = join(import.meta.dirname, "../lab/support/differential/resizing.py");
    expect(await lab.json("n1", [sambaPython(), "-B", script, server, "nfs"])).toEqual({
      "the owner, through a writable handle": "2000 bytes, dated now",
      "the owner, through a read-only handle": "refused",
      "the owner, without a handle": "refused",
      "another user, who opens the file for writing": "refused",
      "another user, through a read-only handle": "refused",
      "another user, without a handle": "refused",
      "another user, through the owner's handle": "refused",
      "another user, who deletes the file": "refused",
      "the owner, without a handle, once the file is writable": "3000 bytes, dated now",
    });
  });

  describe.each(["smb", "nfs"])("by %s", (share) => {
    // The restores come first, so that the backup does not also have to read the files of the long runs.
    describe.each(shareSeeds(10))("restores with SHARE_SEED=%i", (seed) => {
      let access: ShareAccess;
      let trial: DifferentialTrial;
      let saved: Tree;

      beforeAll(async () => {
        access = accessTo(share, share);
        trial = new DifferentialTrial(access, seed, "restored-later");
        saved = await trial.compare(400);
        await microceph("snapshot", "create", share, "saved");
        await microceph("backup", "run");
        await trial.compare(300);
      });
      afterAll(() => trial?.[Symbol.dispose]());

      const restore = (path: string, ...options: string[]): Promise<string> =>
        microceph("snapshot", "restore", share, "saved", join(trial.directory, path), ...options);

      async function restoreFromBackup(path: string): Promise<string> {
        const output = await microceph("backup", "restore", share, "--path", join(trial.directory, path));
        return join(/restored-\d[\d-]+/.exec(output)?.[0] ?? output, trial.directory);
      }

      if (share === "smb")
        it("shows the snapshot as a previous version", async () => {
          const info = await new SmbClient(lab, "n1", server).try(
            "alice",
            share,
            `allinfo ${trial.directory}`,
          );
          const newest = info
            .match(/^@GMT-[\d.-]+$/gm)
            ?.sort()
            .at(-1);
          // Samba opens the streams of a previous version in the live file, which may be gone.
          expect(withoutStreams(await readTree(access, `${newest}/${trial.directory}`))).toEqual(
            withoutStreams(saved),
          );
        });

      it("restores a directory from a snapshot", async () => {
        await restore("", "--to", "copy");
        expect(await readTree(access, "copy")).toEqual(saved);
      });

      it("restores a directory from a backup", async () => {
        expect(await readTree(access, await restoreFromBackup(""))).toEqual(saved);
      });

      if (share === "smb")
        it("restores one file with its resource fork", async () => {
          const file = ownerOf(Object.keys(saved).find((path) => path.endsWith(":AFP_Resource")) ?? "");
          expect(file, "the seed must leave a resource fork").not.toBe("");
          expect
            .soft(only(await readTree(access, await restoreFromBackup(file)), [file]))
            .toEqual(only(saved, [file]));
          await restore(file, "--to", "one-file");
          const renamed = Object.entries(only(saved, [file])).map(([path, entry]) => [
            path.replace(file, "one-file"),
            entry,
          ]);
          expect(only(await readTree(access, ""), ["one-file"])).toEqual(Object.fromEntries(renamed));
        });

      it("restores a directory in place, and then deletes the newer files", async () => {
        await restore("", "--in-place");
        expect.soft(only(await readTree(access, trial.directory), Object.keys(saved))).toEqual(saved);
        await restore("", "--in-place", "--delete", "--yes");
        expect(await readTree(access, trial.directory)).toEqual(saved);
      });
    });

    it.each(shareSeeds(1, 2, 3))("gives the same results with SHARE_SEED=%i", async (seed) => {
      using trial = new DifferentialTrial(accessTo(share, share), seed);
      await trial.compare(500);
      await trial.compare(500);
    });
  });
});
