// An NFS share with a client list at the virtual IP of three hosts, and the manual's other ways to serve NFS there.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";

const keepalivedLog = (node: string): string => `/var/lib/microceph/supervisors/ingress-vip.${node}/log`;

labSuite("NFS at the virtual IP", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let vip: string;
  let allowed: string;
  /** A host that is not in the share's list of clients. */
  const stranger = "n5";

  /** Runs one command of the NFS client with this name. */
  async function client(node: string, name: string, words: string[], preamble = ""): Promise<string> {
    const program = [process.execPath, join(checkout, "test/lab/support/nfs-client.ts")];
    const command = [
      "env",
      `NFS_PREAMBLE=${preamble}`,
      ...program,
      `/run/nfs-${name}`,
      vip,
      "2049",
      ...words,
    ];
    return (await lab.run(node, command, minutes(1))).trim();
  }

  function untilOk(name: string, ...words: string[]): Promise<string> {
    return lab.waitFor(
      `${words.join(" ")} of the client ${name} to succeed`,
      async (note) => {
        const answer = await client("n4", name, words);
        note(answer);
        return answer.startsWith("ok") && answer;
      },
      { ...minutes(1), everyMs: 1000 },
    );
  }

  const gateways = async (node = "n1") => (await lab.get(node, "/1.0/services/nfs")) as PlacedReport;

  async function holders(): Promise<string[]> {
    const lists = await Promise.all(
      trio.map((node) => lab.run(node, ["ip", "-o", "address", "show", "to", vip])),
    );
    return trio.filter((_, index) => lists[index] !== "");
  }

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("nfsha"));
    for (const node of ["n4", stranger]) await lab.add(node, { bare: true });
    allowed = (await lab.node("n4")).ip;
    vip = allowed.replace(/\.\d+$/, ".249");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    const logs =
      "tail -n 25 /var/lib/microceph/supervisors/nfs.*/log /var/lib/microceph/supervisors/ingress-vip.*/log";
    for (const node of trio) process.stderr.write((await lab.exec(node, ["sh", "-c", logs])).stdout);
    process.stderr.write(lab.logs(20));
  });
  afterAll(() => lab?.down());

  it("suggests a free address, but does not take it without a terminal", async () => {
    const taken = `${allowed.replace(/\.\d+$/, ".250")}/32`;
    await lab.run("n4", ["ip", "address", "add", taken, "dev", "eth0"]);
    const { exitCode, stderr } = await cluster.cli(
      "n1",
      "share",
      "create",
      "work",
      "--nfs",
      "--client",
      allowed,
    );
    expect([exitCode, stderr]).toEqual([0, expect.stringContaining(`enable ingress --vip ${vip}/24`)]);
    expect(await lab.get("n1", "/1.0/services/ingress")).toMatchObject({ wanted: null });
    const refused = await cluster.cli("n1", "share", "create", "other", "--vip", taken.replace("/32", ""));
    expect(refused.stderr).toContain("[ADDRESS_IN_USE]");
    await lab.run("n4", ["ip", "address", "delete", taken, "dev", "eth0"]);
  });

  it("serves a share at the virtual IP after one command, to the listed clients only", async () => {
    const output = await cluster.run(
      "n2",
      "share",
      "create",
      "work",
      "--nfs",
      "--client",
      allowed,
      "--vip",
      vip,
    );
    expect(output).toContain(`use ${vip} instead`);
    expect(output).toMatch(/^State: +served$/m);
    expect(output).not.toContain("becomes unavailable");
    await untilOk("one", "open", "/work/locked");
    const { nodes } = (await lab.get("n1", "/1.0/services/ingress")) as PlacedReport;
    expect(nodes.map(({ node }) => node)).toEqual(trio);
    expect(await client(stranger, "stranger", ["open", "/work/other"])).toMatch(/^(NOENT|ACCESS)$/);
    // A header of the PROXY protocol, version 2, that names the listed client as the source.
    const addresses = Buffer.from(`${allowed}.${vip}`.split(".").map(Number)).toString("hex");
    const header = `0d0a0d0a000d0a515549540a2111000c${addresses}03e80801`;
    expect(await client(stranger, "proxied", ["open", "/work/other"], header)).not.toMatch(/^ok/);
  });

  it("fences a gateway that is cut off, keeps the lock, and does not return the address to the fenced host", async () => {
    expect([await client("n4", "one", ["lock"]), await client("n4", "one", ["write", "kept"])]).toEqual([
      "ok",
      "ok",
    ]);
    const [host = ""] = await holders();
    const [witness = "", third = ""] = trio.filter((node) => node !== host);
    type Session = { inst: string; client_metadata: { entity_id?: string } };
    const sessions = (await cluster.cephJson<Session[]>(witness, "tell", "mds.shares:0", "client", "ls"))
      .filter((one) => one.client_metadata.entity_id === "nfs.shares.0")
      .map(({ inst }) => inst.replace(/.*[ :](?=\d+\.)/, ""));
    expect(sessions).not.toEqual([]);
    // The host keeps its carrier, so it keeps the address too.
    await lab.partition([witness, third, "n4", stranger], [host]);
    await untilOk("one", "claim");
    // The grace period lasts until every known client is back.
    await client(stranger, "stranger", ["open", "/work/other"]);
    const { blocklist } = await cluster.cephJson<{ blocklist: object }>(witness, "osd", "dump");
    expect(Object.keys(blocklist)).toEqual(expect.arrayContaining(sessions));
    const [successor = ""] = (await holders()).filter((node) => node !== host);
    const log = await lab.run(successor, ["cat", keepalivedLog(successor)]);
    expect.soft(log).toMatch(/effective priority from \d+ to 25\d/);

    await lab.heal();
    await lab.waitFor(
      "the fenced gateway to stop",
      async () => {
        await client("n4", "one", ["read"]);
        return lab.processes(host).every(({ args }) => args[0] !== "ganesha.nfsd");
      },
      { ...minutes(2), everyMs: 2000 },
    );
    expect(await holders()).toEqual([successor]);
    expect(await client("n4", "one", ["read"])).toBe("ok kept");
    await untilOk("two", "open", "/work/locked");
    expect(await client("n4", "two", ["lock"])).toBe("DENIED");
    await cluster.formed(trio);
  });

  it("keeps serving when the link between the gateway and the metadata server breaks in one direction, then in both", async () => {
    const [host = ""] = await holders();
    const [backup = "", third = ""] = trio.filter((node) => node !== host);
    // The first fault must reach only the metadata server, so its host must not compete for the address.
    await cluster.run("n1", "enable", "ingress", "--vip", vip, "--target", host, "--target", backup);
    let files = 0;
    const untilNewFile = async (): Promise<void> => {
      const began = performance.now();
      await lab.waitFor(
        "a client to create a file",
        async () => (await client("n4", "two", ["open", `/work/new-${files++}`])).startsWith("ok"),
        { ...minutes(2), everyMs: 1000 },
      );
      process.stderr.write(`A file was created after ${Math.round(performance.now() - began)} ms.\n`);
    };
    await activateMdsOn(cluster, third);
    // A killed helper leaves its session behind, and the next metadata server would wait 45 seconds for it.
    const mount =
      'fs = cephfs.LibCephFS(conffile="", conf={"client_metadata": "microceph=helper"}); fs.mount()';
    await lab.run(backup, ["python3", "-c", `import cephfs, os; ${mount}; os._exit(0)`], minutes(1));
    const timeouts = async (): Promise<string[]> =>
      (await cluster.ceph(backup, "log", "last", "1000")).match(/.*during MDS startup/g) ?? [];
    const earlier = await timeouts();
    await lab.cutOneWay(host, third);
    await untilNewFile();
    expect((await timeouts()).filter((line) => !earlier.includes(line))).toEqual([]);
    await lab.heal();
    await cluster.formed(trio);

    const takeovers = async (): Promise<string> =>
      (await lab.exec(backup, ["grep", "-c", "Entering MASTER", keepalivedLog(backup)])).stdout;
    const before = await takeovers();
    await lab.cutOneWay(backup, host);
    await lab.cutOneWay(host, backup);
    await lab.waitFor("the backup to take the address too", async () => (await takeovers()) !== before, {
      ...minutes(1),
      everyMs: 1000,
    });
    await lab.waitFor(
      "only the gateway's host to hold the address",
      async () => (await holders()).join() === (await gateways(third)).nodes.map(({ node }) => node).join(),
      { ...minutes(1), everyMs: 1000 },
    );
    await untilNewFile();
    await lab.heal();
    await cluster.formed(trio);
  });

  it("fails over after the manual's commands, although the gateways were pinned before", async () => {
    await cluster.run("n1", "share", "remove", "work");
    await cluster.run("n1", "fs", "create", "home");
    await cluster.run("n1", "nfs", "export", "create", "/home", "--fs", "home", "--client", allowed);
    await cluster.run("n1", "disable", "nfs", "--all");
    const pin = () =>
      cluster.run("n1", "enable", "nfs", "--cluster-id", "share", "--target", "n1", "--target", "n2");
    const lines = ["NFS at the virtual IP", "Several NFS gateways at the virtual IP"].flatMap((heading) =>
      shownLines("advanced/gateways.md", heading),
    );
    const faults = await typeLines(lab, lines, {
      "microceph enable ingress --vip 192.0.2.60": {
        first: pin,
        as: `microceph enable ingress --vip ${vip}`,
      },
      "mount -t nfs4 -o timeo=50 192.0.2.60:/home /mnt": {
        first: async () => expect((await gateways()).nodes).toMatchObject([{ url: `nfs://${vip}:2049` }]),
        as: "true",
      },
      "microceph nfs export remove /home": { first: pin },
      "microceph enable ingress --vip 192.0.2.60 --service nfs": {
        as: `microceph enable ingress --vip ${vip} --service nfs`,
      },
    });
    expect(faults).toEqual([]);
    expect((await gateways()).wanted).toMatchObject({ count: 2, targets: [] });
    const rank = (await untilOk("three", "open", "/home/locked")).at(-1);
    expect(await client("n4", "three", ["lock"])).toBe("ok");
    const hasRank = (args: readonly string[]): boolean =>
      args[0] === "ganesha.nfsd" && args[args.indexOf("-I") + 1] === rank;
    await lab.cut(trio.find((node) => lab.processes(node).some(({ args }) => hasRank(args))) ?? "");
    await untilOk("three", "claim");
  });
});
