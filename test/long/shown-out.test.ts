// A member that is removed for cause: it cannot stay by its own word, and the keys that it knew decide nothing later.
// Real etcd and Ceph, with data on it.
import { afterAll, beforeAll, expect, it } from "vitest";
import { unpack } from "#features/protection/state-backup/contents.ts";
import { type KeyPair, signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import { entryIdOf } from "#state/journal/numbers.ts";
import { hashOf, parseRecordText, recordDomain, signedText } from "#state/journal/record.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { unsealBuffer } from "#test/support/unseal-buffer.ts";

const four = ["n1", "n2", "n3", "n4"];
const text = "what must not be lost";
const passphrase = "a long enough one";
const forgedKind = "test.forged";
const store = "/var/lib/microceph/state.db";
const lastRecord = `
import sqlite3, sys
print(sqlite3.connect(sys.argv[1]).execute("SELECT record FROM journal ORDER BY revision DESC LIMIT 1").fetchone()[0])
`;
const insertRecord = `
import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as db:
    db.execute("INSERT INTO journal (revision, hash, record) VALUES (?, ?, ?)", (int(sys.argv[2]), sys.argv[3], sys.argv[4]))
`;

labSuite("a member that is removed for cause", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let leaver = "";
  let others: readonly string[] = [];
  let known: KeyPair;

  beforeAll(async () => {
    lab = await Lab.up("shown-out", { nodes: 4 });
    cluster = new LabCluster(lab);
    await cluster.holding(four, text);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("gets no backup as a non-voter, and no vote once the voters have limited who may vote", async () => {
    const votes = async (): Promise<string[]> =>
      (await lab.mesh("n1")).members.flatMap(({ voter, handle }) => (voter ? [handle] : [])).sort();
    const voters = await lab.waitFor(
      "three votes",
      async (note) => {
        const present = await votes();
        note(present);
        return present.length === 3 && present;
      },
      minutes(3),
    );
    const { members } = await lab.mesh("n1");
    const plain = members.find(({ voter }) => !voter)?.name ?? "";
    const voter = members.find((one) => one.voter)?.name ?? "";
    const request = { path: "/var/lib/microceph/relayed", passphrase };
    const backup = await lab.api(plain, "POST", `/1.0/cluster/backup?target=${voter}`, request);
    expect(JSON.stringify(backup.body)).toMatch(/not a voter cannot request a backup.*BACKUP_REFUSED/);
    const byItself = await cluster.cli(plain, "mesh", "setting", "set", "voters", plain);
    expect([byItself.exitCode, byItself.stderr]).toEqual([4, expect.stringContaining("[SETTING_REFUSED]")]);
    await cluster.run(voter, "mesh", "setting", "set", "voters", voters.join(","));
    await lab.waitFor(
      "everybody to know",
      async (note) => {
        const { stdout, stderr } = await cluster.cli(plain, "mesh", "setting", "get", "voters");
        note([stdout, stderr]);
        return stdout.trim() === voters.join(",");
      },
      { ...minutes(1), everyMs: 1000 },
    );
    const refused = await cluster.cli(plain, "enable", "mon");
    expect([refused.exitCode, refused.stderr]).toEqual([4, expect.stringContaining("[WISH_CONFLICT]")]);
    expect(await votes()).toEqual(voters);
    await cluster.run(voter, "mesh", "setting", "reset", "voters");
    await cluster.run(plain, "enable", "mon");
    expect(await cluster.monitors(plain)).toContain(members.find(({ name }) => name === plain)?.handle);
  });

  it("goes, though it holds the lease and says that it stays", async () => {
    leaver = (await cluster.holder("n1")).name;
    others = four.filter((name) => name !== leaver);
    const [asked = "", other = ""] = others;
    const env = ["env", `MICROCEPH_PASSPHRASE=${passphrase}`];
    await lab.run(leaver, [...env, "microceph", "cluster", "backup", "/var/lib/microceph/kept"], minutes(1));
    const sealed = Buffer.from(await lab.run(leaver, ["base64", "-w0", "/var/lib/microceph/kept"]), "base64");
    known = (await unpack([await unsealBuffer(sealed, passphrase)])).key;
    const removal = cluster.run(asked, "cluster", "remove", leaver, "--revoke");
    removal.catch(() => undefined);
    await lab.waitFor(
      "its leaving to be decided",
      async () => (await cluster.journal(leaver)).some(({ kind }) => kind === expelKind),
      minutes(1),
    );
    const called = await cluster.cli(leaver, "cluster", "remove", leaver, "--cancel");
    expect([called.exitCode, called.stderr]).toEqual([4, expect.stringContaining("[MEMBER_LEAVING]")]);
    const voters = await cluster.cli(leaver, "mesh", "setting", "set", "voters", leaver);
    expect([voters.exitCode, voters.stderr]).toEqual([
      4,
      expect.stringMatching(/MEMBER_LEAVING|SETTING_REFUSED/),
    ]);
    const path = `/1.0/cluster/members/remove/cancel?target=${other}`;
    const relayed = await lab.api(leaver, "POST", path, { node: leaver });
    expect([relayed.status, JSON.stringify(relayed.body)]).toEqual([
      409,
      expect.stringContaining("MEMBER_LEAVING"),
    ]);
    await cluster.run(leaver, "mesh", "admission", "closed");
    expect(await removal).toBe(`Removed ${leaver} from the cluster.\n`);
    await cluster.removed(leaver);
    await cluster.formed(others);
    expect((await lab.mesh(asked)).cluster?.admission.mode).toBe("approve");
    expect(await cluster.object(asked, "data", "kept")).toBe(text);
  });

  it("signs no decision for the others when it is a member again", async () => {
    const [asked = ""] = others;
    await cluster.run(asked, "mesh", "admission", "auto");
    await cluster.run(leaver, "cluster", "reset");
    await cluster.run(leaver, "mesh", "join");
    await cluster.formed(four);
    await cluster.healthy(asked);
    await lab.kill(leaver, "daemon");
    const last = parseRecordText(await lab.run(leaver, ["python3", "-c", lastRecord, store]));
    if (last === undefined) throw new Error("it has no journal");
    const number = { generation: last.generation, revision: last.revision + 1 };
    const { seal: _, signature: __, ...before } = last;
    const said = {
      ...{
        ...before,
        ...number,
        entry: entryIdOf(number, forgedKind),
        kind: forgedKind,
        event: "open" as const,
      },
      ...{ body: null, agent: null, result: null, reason: "nobody decided it", previous: hashOf(last) },
    };
    const record = { ...said, signature: signWithClusterKey(known, recordDomain, signedText(said)) };
    const row = [String(record.revision), hashOf(record), JSON.stringify(record)];
    await lab.run(leaver, ["python3", "-c", insertRecord, store, ...row]);
    await lab.start(leaver);
    expect((await cluster.journal(leaver)).some(({ kind }) => kind === forgedKind)).toBe(true);
    await cluster.formed(four);
    // A decision later everybody has compared its journal with the others'.
    await cluster.run(asked, "enable", "rgw", "--target", asked);
    for (const node of others) {
      const journal = await cluster.journal(node);
      expect(
        journal.some(({ kind }) => kind === forgedKind),
        node,
      ).toBe(false);
      expect(
        journal.some(({ kind, state }) => kind === "ceph.daemon" && state === "done"),
        node,
      ).toBe(true);
    }
  });
});
