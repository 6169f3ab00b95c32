// All of smbtorture's suites `smb2` and `vfs.fruit` run against our gateway, and against a plain Samba on ext4.
// TORTURE_CASES narrows the run with a regular expression.
import { afterAll, beforeAll, expect, it } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import { addUser, passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";
import { differenceOf, tooSlow } from "#test/lab/support/smb-differences.ts";
import { Smbtorture, type TortureShare } from "#test/lab/support/smbtorture.ts";

const shareNames = ["s1", "s2", "s3", "s4", "s5", "s6"];
const referencePort = 4450;
const selection = new RegExp(process.env.TORTURE_CASES ?? "");

labSuite("the SMB gateway, compared with a plain Samba on ext4", () => {
  let lab: Lab;
  let torture: Smbtorture;
  const ours: TortureShare[] = [];
  let reference: TortureShare[];

  const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(5));

  beforeAll(async () => {
    lab = await Lab.up("torture", { nodes: 1 });
    torture = new Smbtorture(lab, "n1");
    await sh("microceph cluster bootstrap; microceph disk add loop,8G,1");
    await addUser(lab, "n1", "alice");
    for (const name of shareNames) {
      await sh(`microceph share create ${name} --no-vip --recycle-bin none`);
      const path = await sh(`ceph fs subvolume getpath shares ${name} --group_name microceph-shares`);
      ours.push({ name, port: 445, directory: `/run/cephfs${path.trim()}` });
    }
    await sh("mkdir /run/cephfs; ceph-fuse /run/cephfs >/dev/null 2>&1 </dev/null");
    const root = await startPlainSamba(lab, { name: "plain", host: "n1", port: referencePort }, shareNames, {
      encrypts: true,
    });
    reference = shareNames.map((name) => ({ name, port: referencePort, directory: `${root}/${name}` }));
  });
  afterAll(() => lab?.down());

  it("refuses a password change from a client, which the reference accepts", async () => {
    const [before, after] = [passwordOf("alice"), "Another password 2"];
    const directories = "private dir = /run\nlock directory = /run\nstate directory = /run\n";
    const change = async (port: number, from: string, to: string): Promise<string> => {
      const command = [
        "env",
        "LANG=C.UTF-8",
        "smbpasswd",
        "-c",
        "/run/smb.conf",
        "-s",
        "-r",
        "127.0.0.1",
        "-U",
        "alice",
      ];
      await lab.run("n1", ["tee", "/run/smb.conf"], {
        input: `[global]\nclient smb transports = tcp:${port}\n${directories}`,
      });
      const { stdout, stderr } = await lab.exec("n1", command, { input: `${from}\n${to}\n${to}\n` });
      return `${stdout}${stderr}`;
    };
    expect.soft(await change(referencePort, before, after)).toContain("Password changed");
    await change(referencePort, after, before);
    expect.soft(await change(445, before, after)).toContain("password update rule has been violated");
    const smb = new SmbClient(lab, "n1", "127.0.0.1");
    expect(await smb.try("alice", "s1", "ls", after)).toContain("NT_STATUS_LOGON_FAILURE");
    await smb.run("alice", "s1", "ls");
  });

  async function compare(suite: string): Promise<void> {
    const cases = (await torture.cases()).filter(
      (name) => name.startsWith(`${suite}.`) && selection.test(name) && !tooSlow.test(name),
    );
    const [own, theirs] = await Promise.all([torture.runAll(cases, ours), torture.runAll(cases, reference)]);
    const passed = (results: typeof own): string[] =>
      cases.filter((name) => results.get(name)?.outcome === "passed");
    const missing = passed(theirs).filter((name) => own.get(name)?.outcome !== "passed");
    // Some cases depend on timing, so each unexplained failure gets a second run without others beside it.
    const again = await torture.runAll(
      missing.filter((name) => !differenceOf(name)),
      ours.slice(0, 1),
    );
    for (const [name, result] of again) own.set(name, result);
    const explained = missing.filter((name) => differenceOf(name));
    process.stderr.write(
      `${suite}: of ${cases.length} cases, we pass ${passed(own).length} (${passed(again).length} at the second run) and the reference ${passed(theirs).length}. Listed differences: ${explained.join(", ")}\n`,
    );
    expect(passed(theirs).length).toBeGreaterThanOrEqual(cases.length / 2);
    for (const [name, { outcome, output }] of again)
      expect.soft(outcome, `${name}\n${output}`).toBe("passed");
  }

  it("passes each case of smb2 that the reference passes", { timeout: 3_600_000 }, () => compare("smb2"));

  it("passes each case of vfs.fruit that the reference passes", { timeout: 900_000 }, async () => {
    // Half of these cases stop at once unless the server announces two optional extensions, so both servers do.
    const configs = `${nodeStateDir}/data/smb/samba/smb.conf ${nodeStateDir}/by-hand/plain/smb.conf`;
    await sh(
      `sed -i -e '/fruit:nfs_aces/d' -e '/^\\[global\\]/a fruit:nfs_aces = yes\\nfruit:copyfile = yes' ${configs}`,
    );
    await compare("vfs.fruit");
  });
});
