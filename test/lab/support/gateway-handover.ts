import { basename } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { processesOf } from "#scripts/lab/processes.ts";
import { LabCluster, minutes } from "./cluster.ts";
import { trio } from "./healthy-trio.ts";
import { Lab } from "./lab.ts";
import { commandsOf, latestRelease, type ReleasedCommit, updateAllAtOnce, useVersion } from "./released.ts";

const text = "what must not be lost";
const services = ["rgw", "nfs", "ingress"];

/** The tests of a handover, which must run in this order. */
export interface GatewayHandover {
  /** Replaces the release by the current version, and expects undisturbed gateways. */
  readonly takeOver: () => Promise<void>;
  /** Cuts the power of the host that has the virtual IP, and starts that host again. */
  readonly loseHost: () => Promise<void>;
}

/**
 * Adds hooks to the enclosing suite in which a release creates a cluster with S3, NFS and a virtual IP.
 * @param reloadsKeepalived whether the current version configures keepalived differently than that release
 */
export function gatewayHandover(
  commit: ReleasedCommit,
  { reloadsKeepalived }: { readonly reloadsKeepalived: boolean },
): GatewayHandover {
  let lab: Lab;
  let cluster: LabCluster;
  let vip: string;
  let s3Credentials: string;

  const s3 = (node: string, path: string, ...options: string[]): Promise<string> => {
    const signed = ["--aws-sigv4", "aws:amz:default:s3", "--user", s3Credentials];
    return lab.run(node, [
      "curl",
      "-sSf",
      "--max-time",
      "20",
      ...signed,
      ...options,
      `http://${vip}/${path}`,
    ]);
  };
  const nfsUrl = (path: string): string => `nfs://${vip}${path}?version=4`;
  const hasVip = async (node: string): Promise<boolean> =>
    (await lab.run(node, ["ip", "-o", "address", "show"])).includes(` ${vip}/`);

  /**
   * Lists a host's gateway processes as "binary pid". keepalived's forks and haproxy's workers are left out, and so is
   * the relay, which starts with `haproxy -v` when the format switches.
   */
  function gatewayProcesses(node: string): string[] {
    const processes = processesOf(lab.hosts.node(node).holder).map(({ pid, parent, args }) => ({
      pid,
      parent,
      binary: /\/rgw-relay|haproxy,-v$/.test(args.join()) ? "relay" : basename(args[0] ?? ""),
    }));
    const forking = processes.filter(({ binary }) => ["keepalived", "haproxy"].includes(binary));
    return [
      ...processes.filter(({ binary }) => ["radosgw", "ganesha.nfsd"].includes(binary)),
      ...forking.filter(({ parent }) => forking.every(({ pid }) => pid !== parent)),
    ]
      .map(({ binary, pid }) => `${binary} ${pid}`)
      .sort();
  }
  const gatewayBinaries = (node: string): Set<string | undefined> =>
    new Set(gatewayProcesses(node).map((line) => line.split(" ")[0]));

  /** Lists the journal's decisions to deploy or remove a gateway. */
  async function gatewayDecisions(node: string): Promise<string[]> {
    return (await cluster.journal(node))
      .filter(({ kind, reason }) => kind.startsWith("ceph.daemon") && !/\b(mgr|mds)\b/.test(reason))
      .map(({ id, kind, state }) => `${id} ${kind} ${state}`);
  }

  /** Waits until the node reports two deployed instances of each service. */
  async function allDeployed(node: string): Promise<void> {
    for (const service of services) {
      await lab.waitFor(
        `${node} to report two instances of ${service}`,
        async (note) => {
          const report = (await lab.get(node, `/1.0/services/${service}`)) as { nodes: { state: string }[] };
          note(report);
          return report.nodes.map(({ state }) => state).join() === "placed,placed";
        },
        minutes(2),
      );
    }
  }

  beforeAll(async () => {
    useVersion(commit);
    lab = await Lab.up(`handover-${commit}`, { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio);
    await cluster.settled("n1");
    vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
    await run("fs create files");
    await run("nfs export create /shared --fs files --client *");
    await run("enable rgw --count 2 --port 8080");
    await run("enable nfs --cluster-id share --count 2 --bind-port 12049 --v4-min-version 0");
    // Without named members, the current version would add a third ingress.
    await run(`enable ingress --vip ${vip}/24 --target n1 --target n2 --service rgw --service nfs`);
    const [key] = JSON.parse(await run(`${commandsOf(commit).addS3User} alice --format json`)).keys;
    s3Credentials = `${key.access_key}:${key.secret_key}`;
    await allDeployed("n1");
    await lab.waitFor("S3 at the virtual IP", () => s3("n1", "photos", "-X", "PUT"), {
      ...minutes(2),
      everyMs: 1000,
    });
    await s3("n1", "photos/one", "-X", "PUT", "-H", "Content-Type: text/plain", "--data", text);
    await lab.run("n1", ["tee", "/run/note"], { input: text });
    await lab.waitFor(
      "NFS at the virtual IP",
      () => lab.run("n1", ["nfs-cp", "/run/note", nfsUrl("/shared/note")], minutes(1)),
      { ...minutes(3), everyMs: 1000 },
    );
    await cluster.settled("n1");
  });
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  async function takeOver(): Promise<void> {
    const processes = trio.map(gatewayProcesses);
    const decisions = await gatewayDecisions("n1");
    const count = (binary: string): number => trio.filter((node) => gatewayBinaries(node).has(binary)).length;
    expect(["radosgw", "ganesha.nfsd", "haproxy", "keepalived"].map(count)).toEqual([2, 2, 2, 2]);
    expect(decisions.length).toBeGreaterThanOrEqual(6);

    const expectUndisturbed = async (node: string, stage: string): Promise<void> => {
      await cluster.holder(node);
      await allDeployed(node);
      expect(await s3(node, "photos/one"), stage).toBe(text);
      expect(await lab.run(node, ["nfs-cat", nfsUrl("/shared/note")], minutes(2)), stage).toBe(text);
      const evidence = `${stage}\n${await cluster.run(node, "history")}${lab.logs(15)}`;
      expect(await gatewayDecisions(node), evidence).toEqual(decisions);
      expect(trio.map(gatewayProcesses), evidence).toEqual(processes);
    };

    // Only n3 may list the bucket without a key. A release without relays shows the gateways the address of n1 or n2.
    const rule = {
      Effect: "Allow",
      Principal: "*",
      Action: "s3:ListBucket",
      Resource: "arn:aws:s3:::photos",
    };
    const Condition = { IpAddress: { "aws:SourceIp": (await lab.node("n3")).ip } };
    const policy = JSON.stringify({ Version: "2012-10-17", Statement: [{ ...rule, Condition }] });
    await s3("n1", "photos?policy=", "-X", "PUT", "-H", "Content-Type: application/json", "--data", policy);
    const list = (node: string): Promise<string> =>
      lab.run(node, ["curl", "-sm20", "-o", "/dev/null", "-w", "%{http_code}", `http://${vip}/photos`]);
    const hasRelays = commit === latestRelease;
    await expect
      .poll(() => list("n3"), { timeout: minutes(1).deadlineMs, interval: 500 })
      .toBe(hasRelays ? "200" : "403");

    if (commit === latestRelease) {
      // The leader is replaced last, so that the released leader first works with current members.
      const leader = (await cluster.holder("n1")).name;
      useVersion("current");
      for (const node of [...trio.filter((name) => name !== leader), leader]) {
        await lab.kill(node, "daemon");
        await lab.start(node);
        await cluster.run(node, "waitready", "--timeout", "120");
        await cluster.formed(trio);
        await expectUndisturbed(node, `after ${node} was upgraded`);
      }
    } else {
      await updateAllAtOnce(lab, trio);
      await expectUndisturbed("n1", "after the update");
    }

    for (const node of trio.filter((one) => gatewayBinaries(one).has("keepalived"))) {
      const log = await lab.run(node, ["cat", `${nodeStateDir}/supervisors/ingress-vip.${node}/log`]);
      if (reloadsKeepalived)
        expect(log, "keepalived has loaded the current configuration").toContain("Reloading");
    }

    // A new export reaches the running gateways only after the current version has reconciled them.
    await cluster.run("n2", "nfs", "export", "create", "/later", "--fs", "files", "--client", "*");
    await lab.waitFor("the new export", () => lab.run("n3", ["nfs-ls", nfsUrl("/later")]), {
      ...minutes(2),
      everyMs: 1000,
    });
    const { open, planned } = JSON.parse(await cluster.run("n1", "plan", "--format", "json"));
    expect(planned.map(({ subject }: { subject: string }) => subject)).toEqual(
      expect.arrayContaining(services),
    );
    expect(open).toEqual([]);
    await expect.poll(() => list("n3"), { timeout: minutes(1).deadlineMs, interval: 500 }).toBe("200");
    expect(await list("n1")).toBe("403");
    await expectUndisturbed("n1", "after the current leader has planned");
  }

  async function loseHost(): Promise<void> {
    const holders = await Promise.all(trio.map(hasVip));
    expect(holders.filter(Boolean)).toHaveLength(1);
    const lost = trio[holders.indexOf(true)] ?? "";
    const survivor = trio.find((node) => node !== lost) ?? "";
    const binaries = gatewayBinaries(lost);
    // A lab host keeps its network stack when its processes are killed, so its cable is pulled too.
    await lab.cut(lost);
    await lab.kill(lost, "all");
    const read = await lab.waitFor("S3 at the virtual IP", () => s3(survivor, "photos/one"), {
      ...minutes(3),
      everyMs: 1000,
    });
    expect(read).toBe(text);

    await lab.exec(lost, ["ip", "address", "del", `${vip}/32`, "dev", "eth0"]);
    await lab.heal(lost);
    await lab.start(lost);
    // The spare member may have replaced the host's NFS gateway.
    binaries.delete("ganesha.nfsd");
    await expect
      .poll(() => [...gatewayBinaries(lost)], { timeout: minutes(2).deadlineMs, interval: 500 })
      .toEqual(expect.arrayContaining([...binaries]));
    await cluster.formed(trio);
    await allDeployed(lost);
    expect((await Promise.all(trio.map(hasVip))).filter(Boolean)).toHaveLength(1);
    expect(
      await lab.waitFor("S3 on the returned host", () => s3(lost, "photos/one"), {
        ...minutes(1),
        everyMs: 1000,
      }),
    ).toBe(text);
  }

  return { takeOver, loseHost };
}
