// One of three members is stolen. Its monitor's store has every key of Ceph, and it has created a join token.
// The two members that remain can never hold three replicas, so the data stays degraded.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { mountUsers } from "#ceph/command/cephfs-mount.ts";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import { browserOn, visit } from "#test/lab/support/browser.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const three = ["n1", "n2", "n3"];
const text = "what must not be lost";

labSuite("the revocation of a stolen member", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let [stolen, asked, other, token, session] = ["", "", "", "", ""];
  let known: readonly string[] = [];

  const keys = async () =>
    (await cluster.cephJson<{ auth_dump: { entity: string; key: string }[] }>(asked, "auth", "ls")).auth_dump;
  const unchanged = async (): Promise<string[]> =>
    (await keys()).flatMap(({ entity, key }) => (known.includes(key) ? [entity] : []));
  const osdPids = (): number[] =>
    [asked, other].flatMap((node) =>
      [...cluster.daemons(node)].flatMap(([name, pid]) => (name.startsWith("osd.") ? [pid] : [])),
    );
  const eventually = <T>(check: () => Promise<T>) => expect.poll(check, { timeout: 90_000, interval: 1_000 });
  const link = async (): Promise<string> =>
    (JSON.parse(await cluster.run(asked, "ui", "--format", "json")) as PageLinks).links[0] ?? "";
  const postToPage = async (node: string, path: string, body: object, bearer = ""): Promise<string> => {
    const headers = ["-H", "content-type: application/json", "-H", `authorization: Bearer ${bearer}`];
    const url = `https://${(await lab.node(node)).ip}:7445${path}`;
    return (await lab.exec(asked, ["curl", "-sk", ...headers, "-d", JSON.stringify(body), url])).stdout;
  };
  const callPage = (node: string, bearer: string): Promise<string> =>
    postToPage(node, "/call", { name: "jobs", input: {} }, bearer);

  beforeAll(async () => {
    lab = await Lab.up("key-rotation", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.holding(three, text);
    stolen = (await cluster.holder("n1")).name;
    [asked = "", other = ""] = three.filter((name) => name !== stolen);
    await cluster.run(asked, "fs", "create", "home");
    await cluster.run(asked, "nfs", "export", "create", "/shared", "--fs", "home", "--client", "*");
    await cluster.run(other, "enable", "nfs", "--cluster-id", "share", "--v4-min-version", "0");
    await cluster.run(other, "enable", "rgw");
    await cluster.run(stolen, "client", "kernel-key", "rbd");
    await cluster.ceph(asked, "auth", "get-or-create", "client.vm");
    // The first restore of a share's files creates this key, which can change every file system.
    await cluster.ceph(asked, "auth", "get-or-create", `client.${mountUsers.write}`);
    token = (await cluster.run(stolen, "cluster", "add", "later")).trim();
    known = (await keys()).map(({ key }) => key);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("starts from a page whose logout button ends the session on another member", async () => {
    const folder = await mkdtemp(join(tmpdir(), "microceph-logout-"));
    const browser = await browserOn(lab, asked, folder);
    try {
      const page = await visit(browser, await link());
      await page.getByRole("button", { name: "Skip for now" }).click();
      const logOut = page.getByRole("button", { name: "Sign out" });
      await logOut.waitFor();
      const copied = String(await page.evaluate("localStorage.getItem('session')"));
      await eventually(() => callPage(other, copied)).toContain('"type":"sync"');
      await logOut.click();
      await eventually(() => callPage(other, copied)).toContain("LOGIN_NEEDED");
    } finally {
      await browser.close();
      await rm(folder, { recursive: true, force: true });
    }
  });

  it("replaces every key of the cluster in one command, although microcephd is killed halfway", async () => {
    const login = await postToPage(asked, "/login", { code: (await link()).split("#login=")[1] });
    session = (JSON.parse(login) as { metadata: { session: string } }).metadata.session;
    await eventually(() => callPage(other, session)).toContain('"type":"sync"');
    const pids = osdPids();
    await lab.kill(stolen, "all");
    const presence = async () =>
      (await lab.mesh(asked)).members.find(({ name }) => name === stolen)?.presence;
    await eventually(presence).toBe("failed");

    // The monitors and managers are still replacing those of the stolen member, so the command's checks are slow.
    const removal = cluster.cli(asked, "cluster", "remove", stolen, "--dead", "--revoke").catch(String);
    const jobOf = async (kind: string, note: (seen: unknown) => void): Promise<Job | undefined> => {
      const jobs = (await lab.get(asked, "/1.0/jobs")) as Job[];
      note(jobs.map(({ kind, state, step, error }) => [kind, state, step, error]));
      return jobs.find((job) => job.kind === kind);
    };
    const halfway = lab.waitFor(
      "the rotation to reach an OSD",
      async (note) => /osd\.|mds\./.test((await jobOf("cluster.rotate-keys", note))?.step ?? ""),
      minutes(3),
    );
    expect(await Promise.race([halfway, removal])).toBe(true);
    await lab.kill(asked, "daemon");
    expect(JSON.stringify(await lab.cephStatus(other))).toContain("REVOCATION_INCOMPLETE");
    await lab.start(asked);
    const job = await lab.waitFor(
      "the removal to end",
      async (note) => {
        const found = await jobOf("cluster.remove", note);
        return found?.state !== "running" && found;
      },
      minutes(4),
    );
    await removal;
    expect(job).toMatchObject({ error: null, result: { left: [], client_keys: ["client.vm"] } });
    expect(await unchanged()).toEqual(["client.vm"]);
    expect((await keys()).filter(({ entity }) => entity.endsWith(stolen))).toEqual([]);
    expect(osdPids()).toEqual(pids);
    const jobs = (await lab.get(asked, "/1.0/jobs")) as Job[];
    expect(jobs.filter(({ kind }) => kind === "cluster.rotate-keys")).toHaveLength(1);
    await eventually(async () => JSON.stringify(await lab.cephStatus(other))).not.toContain("REVOCATION_");
  });

  it("leaves OSDs that log in with their new keys, and gateways that serve", async () => {
    // The monitors restarted last. An OSD that still held its former key would not learn of this pool.
    await cluster.ceph(asked, "osd", "pool", "create", "later", "4");
    await cluster.put(asked, "later", "new", text);
    expect(await cluster.object(other, "data", "kept")).toBe(text);
    const { ip } = await lab.node(other);
    expect(await lab.run(asked, ["curl", "-sf", `http://${ip}/`])).toContain("ListAllMyBucketsResult");
    await lab.run(asked, ["nfs-ls", `nfs://${ip}/shared?version=4`], minutes(2));
  });

  it("ends the sessions of the page and automatic admission", async () => {
    for (const node of [asked, other]) expect(await callPage(node, session), node).toContain("LOGIN_NEEDED");
    expect((await lab.mesh(other)).cluster?.admission.mode).toBe("approve");
  });

  it("lets the machine join again only with a new token", async () => {
    await lab.start(stolen);
    await cluster.removed(stolen);
    await cluster.run(stolen, "cluster", "reset", "--keep-disks");
    expect((await cluster.cli(stolen, "cluster", "join", token)).stderr).toContain("[TOKEN_REFUSED]");
    await cluster.run(stolen, "cluster", "join", (await cluster.run(asked, "cluster", "add", stolen)).trim());
    await cluster.formed(three);
  });

  it("is not needed to delete the kernel key of a member that leaves", async () => {
    await cluster.run(stolen, "waitready", "--timeout", "120");
    const entity = `client.${(await cluster.run(stolen, "client", "kernel-key", "rbd")).trim()}`;
    const entities = async (): Promise<string[]> => (await keys()).map((one) => one.entity);
    expect(await entities()).toContain(entity);
    // The pool `later` was created with two replicas. It survives a host only while there are three monitors.
    await cluster.run(stolen, "cluster", "leave", "--yes");
    expect(await entities()).not.toContain(entity);
  });
});

labSuite("a rotation that is killed after each restart", () => {
  let lab: Lab;
  afterAll(() => lab?.down());

  it("restarts each daemon once", async () => {
    lab = await Lab.up("killed-rotation", { nodes: 1 });
    const cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,1");
    await cluster.run("n1", "fs", "create", "home");
    const pids = (): Map<string, number> => new Map(cluster.daemons("n1"));
    const seen = pids();
    const restarted: string[] = [];
    const keys = async (): Promise<string[]> =>
      Promise.all(
        restarted
          .filter((name) => !name.startsWith("mon"))
          .map((name) => cluster.ceph("n1", "auth", "get-key", name)),
      );
    const firstKeys: string[] = [];
    const rotation = cluster.cli("n1", "cluster", "rotate-keys", "--force").catch(String);
    while (!restarted.includes("mon.n1")) {
      const next = () => [...pids()].find(([name, pid]) => seen.get(name) !== pid);
      await expect.poll(next, { timeout: 180_000, interval: 50 }).toBeDefined();
      const [name = "", pid = 0] = next() ?? [];
      await lab.kill("n1", "daemon");
      expect(restarted).not.toContain(name);
      seen.set(name, pid);
      restarted.push(name);
      if (name !== "mon.n1") firstKeys.push(await cluster.ceph("n1", "auth", "get-key", name));
      await lab.start("n1");
    }
    await rotation;
    const job = async () =>
      ((await lab.get("n1", "/1.0/jobs")) as Job[]).find(({ kind }) => kind === "cluster.rotate-keys");
    await expect.poll(job, { timeout: 180_000, interval: 1_000 }).toMatchObject({ state: "success" });
    expect(restarted.toSorted()).toEqual(["mds.n1", "mgr.n1", "mon.n1"]);
    expect([pids(), await keys()]).toEqual([seen, firstKeys]);
  }, 900_000);
});
