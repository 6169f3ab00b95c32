// An import that fails while nobody watches, and what imports and restores keep. The tests run in order.
import { createHash } from "node:crypto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster, share, target, user } from "#test/lab/support/owner/owner-cluster.ts";
import { startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import { passwordOf } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

rootSuite("an owner's import", "mounts", () => {
  let owner: OwnerCluster;
  /** The directory of the old NAS's share `old`. */
  let old: string;
  let address: string;

  const sh = (script: string): Promise<string> => owner.backupHost.sh(script);
  const created = async (path: string): Promise<string | undefined> =>
    /create_time:\s+(.*)/.exec(await owner.smb.try(user, share, `allinfo "${path}"`))?.[1];

  /** Nobody waits for the job, as after closing the page. */
  async function failUnattended(): Promise<void> {
    const request = { from: address, to: "moved in", password: passwordOf(user), consent: true };
    await owner.lab.api("n1", "POST", `/1.0/shares/${share}/import`, request);
    await owner.incidents.only("n1", "JOB_FAILED", `into the share ${share} has failed`, "lacks some files");
  }

  beforeAll(async () => {
    owner = await OwnerCluster.up("adv-import", { disks: { n1: [768, 832, 896] } });
    old = `${await startPlainSamba(owner.lab, { name: "old", host: "n1", port: 4450 }, ["old"])}/old`;
    address = `smb://${user}@${(await owner.lab.node("n1")).ip}:4450/old/my%20files`;
    await sh(`mkdir -p "${old}/my files/usb"; cd "${old}/my files"
      for name in a b c locked usb/d; do printf $name >$name; done; touch -d 2015-06-01 a; chmod 0 locked`);
    for (const name of ["a", "b", "c", "locked", "usb/d"]) owner.files[`moved in/${name}`] = sha256(name);
  }, 600_000);
  afterAll(() => owner?.down());

  // Advice: JOB_FAILED
  it("is an incident after a failure, and its advice brings every file", async () => {
    await failUnattended();
    expect(await sh(`microceph share show ${share}`)).toMatch(/Last import:\s+incomplete since/);
    const unlock = (): Promise<unknown> =>
      Promise.all([
        sh(`chmod 644 "${old}/my files/locked"`),
        owner.smb.run(user, share, 'del "moved in/Import report*"'),
      ]);
    await followAdvice(owner, {
      survives: 0,
      input: passwordOf(user),
      acts: [{ when: /Correct the reported causes/, does: unlock, precedesCommand: true }],
    });
    expect(await sh(`microceph share show ${share}`)).toMatch(/Last import:\s+completed/);
  });

  it("keeps creation times, as do the restores from a snapshot and from a backup", async () => {
    expect.soft(await created("moved in/a")).toContain("2015");
    const [born] = (
      await sh(`mkdir ${old}/local; cd ${old}/local; echo 1 >file; touch -d 2001-01-01 file
      date -d @$(stat -c %W file) +'%H:%M'; microceph share import ${share} . --to local --yes`)
    ).split("\n");
    expect.soft(await created("local/file")).toContain(` ${born}:`);
    await owner.smb.run(
      user,
      share,
      "utimes local 2014:03:04-05:06:07 -1 -1 -1; utimes local/file 2015:03:04-05:06:07 -1 -1 -1",
    );
    const times = async (folder: string) => [await created(folder), await created(`${folder}/file`)];
    const original = await times("local");
    expect(original).toEqual([expect.stringContaining("2014"), expect.stringContaining("2015")]);
    await sh(`microceph snapshot create ${share} dated; microceph backup run`);
    await owner.smb.run(user, share, "deltree local");
    await sh(`microceph snapshot restore ${share} dated local --to copy`);
    expect.soft(await times("copy")).toEqual(original);
    await sh(`microceph snapshot restore ${share} dated local --in-place`);
    expect.soft(await times("local")).toEqual(original);
    const restored = /restored-[^\s/.]*/.exec(
      await sh(`microceph backup restore ${share} --path local`),
    )?.[0];
    expect.soft(await times(`${restored}/local`)).toEqual(original);
  });

  it("shows a failure on the page, continues from there, and asks about another address", async () => {
    await using web = await WebPage.open(owner.lab, "n1");
    await sh(`cd "${old}/my files"; printf later >later; chmod 0 later`);
    await failUnattended();
    await web.go("Shares");
    await web.sees("Last import: incomplete", web.row(share));
    await web.inspect("last-import");
    await web.button("Show details", web.row(share)).click();
    await web.sees("The share lacks 1 item", web.dialog);
    await web.closeDialog();
    await web.go("Overview");
    await web.sees("has failed on n1");
    await web.inspect("failed-import");
    await sh(`cd "${old}/my files"; chmod 644 later`);
    await web.button("Continue the import").click();
    await web.fill({ Password: passwordOf(user) });
    await web.submit();
    await web.submit();
    await web.sees("Imported 1 file", web.dialog);
    await web.closeDialog();
    await expect.poll(() => owner.incidents.list("n1"), { timeout: 30_000 }).toEqual([]);

    await sh(`cd "${old}/my files"; printf changed >b; rm -r c usb`);
    await web.go("Shares");
    await web.choose(share, "Import files");
    const login = { "User on the server": user, Password: passwordOf(user) };
    await web.fill({
      Address: "smb://127.0.0.1:4450/old/my%20files",
      "Folder in the share": "moved in",
      ...login,
    });
    await web.dialog.getByLabel("Move aside").check();
    await web.submit();
    await web.dialog.getByLabel(/Yes, the import from smb:.*3 of 4 files/).check();
    await web.inspect("import-question");
    await web.submit();
    await web.dialog.getByLabel("Keep these folders").check();
    await web.submit();
    await web.submit();
    await web.sees("Imported 1 file", web.dialog);
    const files = Object.entries(await owner.read()).filter(([path]) =>
      /^moved in\/(?!Import report)/.test(path),
    );
    const contents = { a: "a", b: "changed", later: "later", locked: "locked", "usb/d": "usb/d" };
    expect(files.sort()).toEqual(
      Object.entries(contents).map(([name, text]) => [`moved in/${name}`, sha256(text)]),
    );
  });

  it("is backed up as restic would back it up through ceph-fuse", async () => {
    const attributes = `import os, struct
os.setxattr("big", "user.long", b"z" * 5000); os.setxattr("big", "user.empty", b"")
for number in range(40): os.setxattr("sparse", f"user.a-long-name-{number}", b"v")
entries = [(1, 6, -1), (2, 6, 1234), (4, 4, -1), (16, 6, -1), (32, 4, -1)]
os.setxattr("owned", "system.posix_acl_access", b"\\2\\0\\0\\0" + b"".join(struct.pack("<HHi", *one) for one in entries))`;
    await owner.backupHost.inFiles(
      share,
      `mkdir odd; cd odd; head -c 9M /dev/urandom >big; ln big hard; ln -s ../nowhere link; mknod device c 300 700
      mkfifo pipe; echo x >"$(printf 'not utf-8 \\377')"; truncate -s 5M sparse; echo y >owned; chown 5:6 owned
      python3 -c '${attributes}'; sync big; microceph backup run; microceph snapshot create ${share} odd`,
    );
    const restic = `restic -r ${target.path}`;
    const [ours, theirs] = (
      await owner.backupHost.inFiles(
        share,
        `${restic} cat tree $(${restic} snapshots --json --tag share:${share} | grep -o '"short_id":"[^"]*' | tail -n 1 | cut -d'"' -f4):/files/odd
        cd ../.snap/*odd*/*/; RESTIC_FEATURES=device-id-for-hardlinks ${restic} backup -q --host by-hand odd
        ${restic} cat tree $(${restic} snapshots --json --host by-hand | grep -o '"short_id":"[^"]*' | cut -d'"' -f4):/odd`,
      )
    )
      .trim()
      .split("\n")
      .map((tree) =>
        JSON.parse(tree, (key, value) => (key === "atime" || key === "device_id" ? undefined : value)),
      );
    expect(ours.nodes).toHaveLength(8);
    expect(ours).toEqual(theirs);
  });
});
