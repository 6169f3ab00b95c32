// What everyday programs rely on in an SMB share: sizes, dates, locks and the recycle bin.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { sambaPython } from "#test/lab/support/samba-python.ts";
import { addUser, passwordOf } from "#test/lab/support/smb-client.ts";

labSuite("everyday programs on an SMB share", () => {
  let lab: Lab;

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(3));
  const support = join(import.meta.dirname, "../lab/support");

  async function check(name: string): Promise<void> {
    const place = { server: (await lab.node("n1")).ip, user: "alice", password: passwordOf("alice") };
    const command = [sambaPython(), "-B", `${support}/everyday_smb.py`, JSON.stringify(place), name];
    const { exitCode, stderr } = await lab.exec("n1", command, minutes(2));
    expect(exitCode, stderr).toBe(0);
  }

  beforeAll(async () => {
    lab = await Lab.up("smb-everyday", { nodes: 1 });
    await sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
    await addUser(lab, "n1", "alice");
    await sh("microceph share create home --user alice --recycle-bin 7d --no-vip");
  });
  afterAll(() => lab?.down());

  // This test comes first, while the inodes of both file systems are still close to each other.
  it("keeps the locks of two file systems apart", async () => {
    // A host runs only one metadata server by itself.
    await sh(`ceph auth get-or-create mds.spare mon 'allow profile mds' mgr 'allow profile mds' \
        osd 'allow rwx' mds allow >/run/spare.keyring
      ceph-mds --id spare --keyring /run/spare.keyring --mds-data /run >/dev/null 2>&1
      for pool in second.meta second.data; do ceph osd pool create $pool 1; done
      ceph fs new second second.meta second.data
      microceph share create second --user alice --fs second`);
    await check("two_file_systems");
  });

  it.each([
    ["dates a file that is enlarged", "enlarge"],
    ["changes an existing file in every way", "change_old_file"],
    ["checks a file's mode only when the file is opened", "change_mode"],
    ["deletes a file at the same cost, however many copies the bin has", "repeat_deletion"],
    ["keeps only a connection's own journals out of the bin", "journals"],
    ["keeps the lock files of office programs out of the bin", "lock_files"],
    ["finds the copies in the bin under their earlier and their present names", "versions"],
    ["empties a bin that has a file with a future date", "future_date"],
    ["has several writes at the OSDs after the date was set, and keeps the last date", "date_first"],
    ["keeps that date if the client vanishes during its writes", "interrupted_upload"],
  ])("%s", (_, name) => check(name));

  it.each(["expire", "empty"])(
    "counts a future file's time in the bin from its arrival (%s)",
    async (action) => {
      expect(await sh(`python3 -B ${support}/late_arrivals.py ${action} future`)).toBe(
        "changed late returned stayed\n",
      );
    },
  );

  it("keeps a confirmed size and the date of an open document when the gateway dies", () =>
    check("failover"));
});
