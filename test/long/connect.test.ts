// Outside clients with the tools of Ceph 18, against a cluster that starts with one member and grows. Real Ceph.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ClientRow } from "#features/access/connect/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configureClient, connect } from "#test/lab/support/connected-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";

/** A host with Ceph 18 and no microcephd. */
const outside = "n9";

labSuite("outside clients", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const lines = shownLines("advanced/clients.md");
  const removal = lines.findIndex(({ text }) => text === "microceph connect list");
  const asClient = async (kind: string, name: string) => {
    const { options } = await configureClient(cluster, outside, await connect(cluster, "n1", kind, name));
    return (program: string, ...args: string[]) =>
      lab.exec(outside, [program, ...options, ...args], minutes(3));
  };
  const warnings = async (): Promise<string[]> =>
    (await lab.cephStatus("n1")).conditions.flatMap(({ code, text }) =>
      code === "CLIENT_MONITORS_OUTDATED" ? [text] : [],
    );

  beforeAll(async () => {
    await run("sh", [join(checkout, "scripts/lab/tree.sh"), "18"], { deadlineMs: 590_000 });
    lab = await Lab.up("connect", { nodes: 1 });
    await lab.add(outside, { ceph: "18", bare: true });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "waitready", "--storage");
    // Short tickets make the clients renew them within a test.
    for (const option of ["auth_mon_ticket_ttl", "auth_service_ticket_ttl"]) {
      await cluster.ceph("n1", "config", "set", "global", option, "20");
    }
  });
  afterAll(() => lab?.down());

  it("are connected as docs/advanced/clients.md shows", async () => {
    // incus.test.ts types the lines for Incus itself, and connects its CephFS client.
    const typed = lines.slice(0, removal).filter(({ text }) => !/^incus |incus shared/.test(text));
    expect(await typeLines(lab, [...typed, ...shownLines("advanced/kubernetes.md")], {})).toEqual([]);
    const clients = (await lab.get("n1", "/1.0/clients")) as ClientRow[];
    expect(clients.map(({ name }) => name)).toEqual(["backup", "kvm", "lab", "laptop", "prod", "pve", "tv"]);
  });

  it("use their own image for longer than a ticket lasts, and no other image", async () => {
    const client = await asClient("linux", "laptop");
    const write = `
import rados, rbd, sys, time
with rados.Rados(conffile=sys.argv[2], name=sys.argv[4]) as cluster:
    end = time.monotonic() + 50
    while time.monotonic() < end:
        with cluster.open_ioctx("images") as pool, rbd.Image(pool, "laptop") as image:
            image.write(b"data", 0)
        time.sleep(1)`;
    const { options } = await configureClient(
      cluster,
      outside,
      await connect(cluster, "n1", "linux", "laptop"),
    );
    await lab.run(outside, ["python3", "-c", write, ...options], minutes(3));
    expect((await client("rbd", "info", "images/backups")).stderr).toContain("Operation not permitted");
  });

  it("read a clone through its parent", async () => {
    await lab.run("n1", [
      "sh",
      "-ec",
      `echo template | rbd import - libvirt-kvm/base; rbd snap create libvirt-kvm/base@one
       rbd clone --rbd-default-clone-format 2 libvirt-kvm/base@one images/copy`,
    ]);
    const client = await asClient("linux", "copy");
    expect((await client("rbd", "export", "images/copy", "-")).stdout).toBe("template\n");
    expect((await client("rbd", "create", "libvirt-kvm/new", "--size", "1M")).exitCode).not.toBe(0);
  });

  it.each([
    ["proxmox", "pve"],
    ["incus", "lab"],
  ])("of the kind %s manage the images of their pool only", async (kind, name) => {
    const client = await asClient(kind, name);
    for (const command of [
      ["rbd", "create", `${kind}-${name}/disk`, "--size", "8M"],
      ["rbd", "snap", "create", `${kind}-${name}/disk@one`],
      ["ceph", "df"],
    ] as const) {
      const [program, ...args] = command;
      expect(await client(program, ...args), command.join(" ")).toMatchObject({ exitCode: 0 });
    }
    expect((await client("rbd", "ls", "images")).stderr).toContain("Operation not permitted");
  });

  it("of the kind kubernetes may do what ceph-csi does, and nothing else", async () => {
    const { conf } = await configureClient(
      cluster,
      outside,
      await connect(cluster, "n1", "kubernetes", "prod"),
    );
    const script = join(checkout, "test/lab/support/csi-operations.py");
    const scope = ["connect-prod", "kubernetes-prod", "files", "kubernetes-prod", "images"];
    const result = await lab.json(outside, ["python3", script, conf, ...scope], minutes(5));
    expect(result).toEqual({ failed: {}, permitted: [] });
  });

  it("keep a monitor when the only one moves to a new member", async () => {
    await lab.add("n2");
    await cluster.formed(["n1", "n2"]);
    for (const name of ["backup", "copy", "kvm", "lab", "prod", "pve", "tv"]) {
      await cluster.run("n1", "connect", "remove", name);
    }
    for (const change of [
      ["cluster", "migrate", "n1", "n2"],
      ["cluster", "remove", "n1"],
      ["disable", "mon"],
    ]) {
      const { stderr } = await cluster.cli("n1", ...change);
      expect(stderr, change.join(" ")).toMatch(/CLIENT_NEEDS_MONITOR.*microceph connect linux laptop/s);
    }
    const client = await asClient("linux", "laptop");
    await cluster.run("n1", "cluster", "migrate", "n1", "n2");
    const { mons } = await cluster.cephJson<{ mons: { name: string }[] }>("n1", "mon", "dump");
    expect(mons.map(({ name }) => name)).toEqual(["n2"]);
    expect(await client("rbd", "info", "images/laptop")).toMatchObject({ exitCode: 0 });
  });

  it("are named in a warning while they know only one of three monitors", async () => {
    expect(await warnings()).toEqual([]);
    await lab.add("n3");
    await lab.add("n4");
    await cluster.formed(["n1", "n2", "n3", "n4"]);
    const monitors = async (): Promise<string[]> =>
      (await cluster.cephJson<{ quorum_names: string[] }>("n1", "quorum_status")).quorum_names;
    await expect.poll(monitors, { timeout: 120_000, interval: 1_000 }).toHaveLength(3);
    // The client knows n1 and n2. If n4 joined after the monitors were chosen, n1 has a monitor again.
    if ((await monitors()).includes("n1")) await cluster.run("n1", "cluster", "migrate", "n1", "n4");
    await expect
      .poll(warnings, { timeout: 60_000, interval: 1_000 })
      .toEqual([expect.stringContaining("the client laptop knows the address of only 1 of the 3 monitors")]);
    await connect(cluster, "n1", "linux", "laptop");
    expect(await warnings()).toEqual([]);
  });

  it("are removed as docs/advanced/clients.md shows, and their data is kept", async () => {
    const client = await asClient("linux", "laptop");
    expect(await typeLines(lab, lines.slice(removal), {})).toEqual([]);
    expect((await client("rbd", "info", "images/laptop")).exitCode).not.toBe(0);
    expect(await lab.run("n1", ["rbd", "ls", "images"])).toContain("laptop");
  });
});
