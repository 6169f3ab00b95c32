// Who deleted or renamed a file by SMB. The tests run in order, and the last ones add a second host.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { FoundChanges } from "#features/access/smb/contract.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { incidentBody } from "#features/monitoring/incidents/incident-text.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { pythonDirectory } from "#python/task.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const rados = "rados -p .mgr -N microceph-smb-changes";

/** Fills a record beyond its limit, and lets it expire. Prints what is left after each step. */
const limits = `
import json, sys, time
sys.path.insert(0, sys.argv[1])
from microceph_tasks.shares import change_record as record
access = dict(conf=sys.argv[2] + "/conf/ceph.conf", keyring=sys.argv[2] + "/conf/ceph.client.admin.keyring")
pool = record.open_record(record.admin.connect(dict(keyring=access["keyring"]), "admin", access["conf"]))
others = [one.key for one in pool.list_objects()]
def state():
    lines = record.read_lines(pool, "/x")
    return dict(count=len(lines), first=lines[0][:2] if lines else None, version=pool.get_last_version() if lines else 0)
def expire(before, shares):
    record.expire(dict(access, now=1e4, before=before, slack=100, shares=others + shares, hosts=["n1"]))
    return state()
lines = [[at, "eve", "", "", "x" * 16000] for at in range(1100)]
record.deliver(dict(access, host="gone", now=0, changes={"/x": lines}, period=None, gaps=[]))
print(json.dumps([state(), expire(400, ["/x"]), expire(1000, ["/x"]), expire(1000, []), expire(2e4, [])]))`;

labSuite("the record of deletions and renames", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let host: BackupHost;
  let server: string;
  let address: string;

  /** Runs smbclient's commands on n1. Each user has a computer of their own. */
  async function as(user: string, commands: string, share = "office"): Promise<void> {
    const command = new SmbClient(lab, "n1", server).command(user, share);
    const line = [...command, "--netbiosname", `${user}|pc\u001b`, "-c", commands];
    expect(await lab.run("n1", line, minutes(2))).not.toContain("NT_STATUS_");
  }
  const put = (...names: string[]): string => names.map((name) => `put /etc/passwd ${name}`).join(";");
  const find = (text: string): Promise<FoundChanges> => host.json<FoundChanges>(`find '${text}'`);
  const summary = ({ changes }: FoundChanges): unknown[] =>
    changes.map(({ user, action, path, to }) => [user, action, path, to]);

  beforeAll(async () => {
    lab = await Lab.up("smb-changes", { nodes: 1 });
    cluster = new LabCluster(lab);
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,1");
    for (const user of ["alice", "bob"]) await addUser(lab, "n1", user);
    await host.sh(`microceph share create office --no-vip; microceph share set office --recycle-bin 7d
      microceph snapshot policy remove office`);
    address = server = (await lab.node("n1")).ip;
  }, 600_000);
  afterAll(() => lab?.down());

  it("names the user, the computer and the time, and explains a file by its folder", async () => {
    await as(
      "alice",
      `mkdir plans; mkdir old; ${put("budget.ods", "budget.ods:tag", "plans/roof", "old/attic")}`,
    );
    await host.sh("microceph snapshot create office before");
    const start = Date.now();
    await as("bob", "rename budget.ods budget-2.ods; rename plans drafts");
    await as("alice", `del budget-2.ods; rename old "${recycleBinName}/old"`);
    const found = await find("BUDGET");
    expect.soft(found).toMatchObject({
      gaps: [],
      changes: [
        {
          user: "alice",
          computer: "alice_pc_",
          address,
          action: "deleted",
          path: "budget-2.ods",
          share: "office",
        },
        { user: "bob", computer: "bob_pc_", action: "renamed", path: "budget.ods", to: "budget-2.ods" },
      ],
    });
    expect
      .soft(Date.parse(found.changes[1]?.at ?? ""))
      .toSatisfy((at: number) => at >= start && at <= Date.now());
    expect.soft(summary(await find("roof"))).toEqual([["bob", "renamed", "plans", "drafts"]]);
    expect.soft(summary(await find("attic"))).toEqual([["alice", "deleted", "old", null]]);
    const text = await host.sh("microceph find budget");
    process.stderr.write(text);
    expect
      .soft(text)
      .toContain(`share:office/budget-2.ods\n  Deleted by alice on alice_pc_ (${address}) at `);
  });

  it("records a name with a line break, a separator and an escape as one change", async () => {
    const name = "odd\n[2020 1]\n  alice|x|y|z|unlinkat|ok|forged\u001b[2J";
    await host.inFiles("office", `mkdir strange; touch 'strange/${name}'; chown -R 60600 strange`);
    await as("bob", "deltree strange");
    expect.soft(summary(await find("forged"))).toEqual([
      ["bob", "deleted", "strange", null],
      ["bob", "deleted", `strange/${name}`, null],
    ]);
    expect.soft(await host.sh("microceph find forged")).not.toContain("\u001b");
  });

  it("writes nothing for a search or while nothing changes, and bounds the record", async () => {
    const state = `for one in $(${rados} ls | sort); do ${rados} stat2 $one; done; ls -il --full-time ${nodeStateDir}/data/smb/changes`;
    const before = await host.sh(state);
    await as("alice", `ls; mkdir new; ${put("new/file")}`);
    await find("budget");
    const afterMkdir = await host.sh(state);
    expect.soft(afterMkdir.split("total")[0]).toBe(before.split("total")[0]);
    await find("budget");
    expect.soft(await host.sh(state)).toBe(afterMkdir);
    const [full, young, expired, removed, gone] = JSON.parse(
      await lab.run("n1", ["python3", "-Bc", limits, pythonDirectory, nodeStateDir], minutes(2)),
    );
    expect.soft(full).toMatchObject({ count: 786, first: [314] });
    expect.soft(young).toEqual(full);
    expect.soft(expired).toMatchObject({ count: 100, first: [1000, "eve"] });
    expect.soft(removed).toMatchObject({ count: 1, first: [10_000] });
    expect.soft(gone.count).toBe(0);
  });

  it("names them in the alert for a mass change, but not to a viewer", async () => {
    const check =
      "microceph snapshot create mass check-$$; microceph snapshot purge mass --yes-i-really-mean-it";
    await host.sh("microceph share create mass; microceph snapshot policy remove mass");
    await host.inFiles(
      "mass",
      "mkdir a; head -c 20K /dev/urandom | split -b 1K - a/; sync a/*; chown -R 60600 a",
    );
    await host.sh(check);
    await lab.waitFor("the share", () => as("bob", "deltree a", "mass").then(() => true), minutes(1));
    await host.sh(check);
    const incident = await lab.waitFor(
      "the incident",
      async () =>
        ((await lab.get("n1", "/1.0/incidents")) as Incident[]).find(
          ({ code }) => code === "SHARE_MASS_CHANGE",
        ),
      minutes(1),
    );
    process.stderr.write(`${incidentBody(incident)}\n`);
    expect
      .soft(incidentBody(incident))
      .toContain(`user bob on bob_pc_ (${address}) made at least 21 deletions`);
    for (const [call, path] of [
      ["incidents", "incidents"],
      ["status", "status"],
      ["examine", "doctor"],
    ] as const)
      expect
        .soft(JSON.stringify(forViewer(call, await lab.get("n1", `/1.0/${path}`))), call)
        .not.toContain("bob_pc_");
  });

  it("follows a renamed share, and gives a share with the same name and other files a record of its own", async () => {
    await host.sh(`microceph snapshot release mass --yes-i-really-mean-it
      microceph share rename mass heap --yes; microceph share create mass`);
    expect.soft((await find("aa")).changes).toMatchObject([
      { share: "heap", path: "a" },
      { share: "heap", path: "a/aa" },
    ]);
    await host.sh(
      "microceph share remove heap --delete-files --yes-i-really-mean-it; microceph share create heap",
    );
    expect.soft((await find("aa")).changes).toEqual([]);
  });

  it("keeps the record when the gateway moves, and reports what a stopped host has not delivered", async () => {
    await lab.add("n2");
    await cluster.formed(["n1", "n2"]);
    await cluster.run("n2", "waitready", "--timeout", "120");
    await as("alice", `${put("memo-1", "memo-2", "memo-3")}; del memo-1`);
    await cluster.run("n1", "enable", "smb", "--target", "n2");
    server = (await lab.node("n2")).ip;
    await as("bob", "del memo-2");
    const paths = ({ changes }: FoundChanges): string[] => changes.map(({ path }) => path);
    const untilWhole = (): Promise<FoundChanges> =>
      lab.waitFor(
        "a whole record",
        async (note) => {
          const found = await find("memo");
          note(found.gaps);
          return found.gaps.length === 0 && found;
        },
        minutes(2),
      );
    expect.soft(paths(await untilWhole())).toEqual(["memo-2", "memo-1"]);
    expect.soft(await host.sh(`ls ${nodeStateDir}/data/smb`)).not.toContain("changes");

    await lab.kill("n2", "daemon");
    await as("bob", "del memo-3");
    const partial = await find("memo");
    expect.soft(paths(partial)).toEqual(["memo-2", "memo-1"]);
    expect.soft(partial.gaps).toEqual([expect.stringContaining("n2 served")]);
    await lab.start("n2");
    expect.soft(paths(await untilWhole())).toEqual(["memo-3", "memo-2", "memo-1"]);
  }, 600_000);

  it("shows them on the page", async () => {
    await using web = await WebPage.open(lab, "n1");
    await web.go("Find a lost file");
    await web.fill({ "Part of the name": "budget" });
    await web.button("Search").click();
    await web.sees(`bob_pc_ (${address})`, web.card("Who deleted or renamed it"));
    await web.inspect("who-deleted");
    expect(web.faults).toEqual([]);
  });

  it("survives the loss of the gateway's host", async () => {
    await lab.kill("n2", "all");
    await cluster.run("n1", "enable", "smb", "--target", "n1");
    server = address;
    await as("alice", `${put("memo-4")}; del memo-4`);
    const found = await find("memo");
    expect.soft(found.changes.map(({ user }) => user)).toEqual(["alice", "bob", "bob", "alice"]);
    expect.soft(found.gaps).toEqual([expect.stringContaining("n2 served")]);
  }, 600_000);
});
