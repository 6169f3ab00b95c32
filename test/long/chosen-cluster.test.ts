// What a cluster may do with a machine on which nobody has chosen it, and the ways in which a machine is added.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { HostState } from "#features/lifecycle/host-updates/contract.ts";
import { readToken } from "#features/lifecycle/members/join-tokens.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { startDaemon } from "#scripts/lab/node-daemon.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { makePackage } from "#test/support/release-repository.ts";

const refusal = "CLUSTER_NOT_CHOSEN";

labSuite("a cluster that has taken a fresh machine", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let [foreign, another, empty] = ["", "", ""];

  /** Both outputs of a shell command, whatever its exit code. */
  const type = async (node: string, command: string): Promise<string> => {
    const { stdout, stderr } = await lab.exec(node, ["sh", "-c", command], minutes(4));
    return stdout + stderr;
  };
  const wipe = async (node: string, path: string, target: string): Promise<string> => {
    const body = { path, confirmed: true };
    return JSON.stringify(
      (await lab.api(node, "POST", `/1.0/disks/wipe?target=${target}`, body, 60_000)).body,
    );
  };
  const startWith = (node: string, environment: Record<string, string>): Promise<void> => {
    const { holder, files } = lab.hosts.node(node);
    return startDaemon(holder, files, { admission: undefined, expect: undefined }, environment);
  };
  const pending = (name: string, windowOpen: boolean): Promise<true> =>
    lab.waitFor(
      `${name} to be pending with the window ${windowOpen ? "open" : "closed"}`,
      async () =>
        (await lab.mesh("n1")).pending.some((one) => one.name === name && one.windowOpen === windowOpen),
      minutes(2),
    );

  beforeAll(async () => {
    lab = await Lab.up("chosen", { nodes: 2 });
    cluster = new LabCluster(lab);
    [foreign = "", another = "", empty = ""] = await lab.disk("n2", "1G", 3);
    for (const disk of [foreign, another]) await lab.mkfs("n2", disk);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(["n1", "n2"]);
  });
  afterAll(() => lab?.down());

  it("cannot erase or import the machine's disk in any way", async () => {
    const contents = (): Promise<string> => type("n2", `head -c 4M ${foreign} | sha256sum`);
    const before = await contents();
    const post = (path: string, body: object) => async () =>
      JSON.stringify((await lab.api("n1", "POST", `/1.0/${path}?target=n2`, body, 60_000)).body);
    const passphrase = "a long passphrase";
    const uuid = (await type("n2", `blkid -p -o value -s UUID ${foreign}`)).trim();
    const requests = {
      add: () => type("n1", `microceph disk add --target n2 ${foreign} --wipe`),
      db: post("disks", { path: empty, dbdev: foreign, dbwipe: true }),
      wal: post("disks", { path: empty, waldev: foreign, walwipe: true }),
      match: post("disks", { osd_match: `eq(@devnode, '${foreign}')`, wipe: true }),
      replace: post("disks/0/replace", { path: foreign, wipe: true }),
      plan: post("disks/0/replace/plan", { path: foreign, wipe: true }),
      wipe: post("disks/wipe", { path: foreign, confirmed: true }),
      backupDisk: post("backup/disks", { name: "usb", path: foreign, passphrase }),
      backupUrl: post("backup/targets", { name: "usb", url: `/mnt/microceph/${uuid}`, passphrase }),
      restore: post("backup/restore", { url: foreign, passphrase }),
      importDisk: post("shares/files/import", { from: foreign }),
      importDirectory: post("shares/files/import", { from: "/home" }),
      choice: post("mesh/join", {}),
      // These two are not forwarded, because the machine itself runs a manager and serves the page.
      manager: () =>
        type(
          "n2",
          `curl -sS --unix-socket ${nodeStateDir}/manager.socket -d '{"path":"${foreign}","confirmed":true}' http://localhost/1.0/disks/wipe`,
        ),
      page: async () => {
        const link = /https:\S+/.exec(await cluster.run("n2", "ui"))?.[0] ?? "";
        const toPage = (path: string, body: object, session = ""): Promise<string> =>
          type(
            "n1",
            `curl -sSk --noproxy '*' -H 'authorization: Bearer ${session}' --json '${JSON.stringify(body)}' ${new URL(path, link)}`,
          );
        const { session } = JSON.parse(await toPage("/login", { code: link.split("#login=")[1] })).metadata;
        const input = { path: foreign, confirmed: true };
        return toPage(
          "/call",
          { name: "wipeDisk", input, confirm: `erase ${foreign.split("/").at(-1)}` },
          session,
        );
      },
      orchestrator: async () => {
        await lab.waitFor("the orchestrator", () => cluster.ceph("n1", "orch", "status"), minutes(2));
        return type("n1", `ceph orch device zap n2 ${foreign} --force`);
      },
    };
    for (const [name, request] of Object.entries(requests))
      expect.soft(await request().catch(String), name).toContain(refusal);
    expect(await contents()).toBe(before);
  });

  it("can use an empty disk, and a command on the machine itself needs no choice", async () => {
    expect(await wipe("n2", another, "n2")).toContain('"type":"sync"');
    expect(await type("n1", `microceph disk add --target n2 ${empty} --wipe`)).toContain("Success");
    const replace = `microceph disk replace --target n2 0 ${empty} --wipe --dry-run`;
    expect(await type("n1", replace)).not.toContain(refusal);
  });

  it("can erase the disk after the command that the refusal names", async () => {
    const [, advice = "false"] = /`(.+?)` on n2 itself/.exec(await wipe("n1", foreign, "n2")) ?? [];
    expect(await type("n2", advice)).toContain("n2 is a member");
    expect(await wipe("n1", foreign, "n2")).toContain('"type":"sync"');
    expect(await type("n2", `blkid -p ${foreign}`)).toBe("");
  });

  it("admits one machine with the pasted line, and no machine whose window is shut", async () => {
    await cluster.run("n1", "mesh", "admission", "auto");
    const { build } = (await lab.get("n1", "/1.0/update/host")) as HostState;
    const work = mkdtempSync("/var/tmp/chosen-");
    onTestFinished(() => rmSync(work, { recursive: true }));
    const line = await cluster.run("n1", "cluster", "add", "--package", makePackage(work, build ?? ""));
    const [install = "", join = ""] = line.split(/ && (?=echo \S+ \| \$)/);
    // A lab's host has the programs already, so its apt has nothing to do. offer-package.test.ts uses the real apt.
    const withoutApt = "mkdir -p /run/bin; ln -sf /bin/true /run/bin/apt-get; PATH=/run/bin:$PATH";
    for (const node of ["n3", "n4"]) await lab.add(node, { bare: true });
    await lab.run("n3", ["sh", "-c", `${withoutApt}; ${install}`], minutes(1));
    await Promise.all([lab.start("n3"), startWith("n4", { MICROCEPH_WINDOW: "shut" })]);
    for (const node of ["n3", "n4"]) await pending(node, false);

    await cluster.run("n1", "mesh", "admission", "approve");
    for (const _ of ["after an interruption", "twice"])
      expect(await type("n3", `${withoutApt}; ${line}`)).toContain("n3 is a member of the cluster.");
    const [disk = ""] = await lab.disk("n3", "1G");
    await lab.mkfs("n3", disk);
    expect.soft(await wipe("n1", disk, "n3")).toContain('"type":"sync"');
    expect.soft(await type("n4", join)).toContain("TOKEN_REFUSED");
    expect.soft((await lab.mesh("n4")).self).toMatchObject({ state: "fresh", window: { open: false } });

    const token = join.split(" ")[1] ?? "";
    for (const node of ["n1", "n3"]) {
      const paths = ["/1.0/jobs", "/1.0/tokens", "/1.0/journal?limit=1000", "/1.0/history"];
      const replies = await Promise.all(paths.map((path) => lab.get(node, path)));
      const shown = JSON.stringify(replies) + readFileSync(lab.hosts.node(node).files.log, "utf8");
      for (const secret of [token, readToken(token).secret]) expect(shown.includes(secret), node).toBe(false);
    }
  });

  it("admits a machine that was started with MICROCEPH_ADMISSION=approve by one command", async () => {
    await lab.kill("n4", "daemon");
    await startWith("n4", { MICROCEPH_ADMISSION: "approve" });
    await pending("n4", true);
    await cluster.run("n1", "mesh", "approve", "n4");
    await cluster.formed(["n1", "n2", "n3", "n4"]);
    // An approval is the cluster's choice, and not the machine's.
    const reply = await lab.api("n1", "POST", "/1.0/shares/files/import?target=n4", { from: "/home" });
    expect(JSON.stringify(reply.body)).toContain(refusal);
  });
});
