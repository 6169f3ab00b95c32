// A stock Linux machine finds the shares of a new cluster, mounts them by name, and copies files while a host loses
// power. The cluster has Ceph's default settings.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { clientAddress } from "#scripts/lab/layout.ts";
import { type ImageRecipe, recentShareClientRecipe, shareClientRecipe } from "#scripts/vm/image.ts";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { KernelCopies } from "#test/lab/support/kernel-copies.ts";
import { KernelLab, kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { addUser, gatewayLog, passwordOf } from "#test/lab/support/smb-client.ts";

const clusterName = "microceph.local";
const mountPoints = ["/mnt/photos", "/mnt/builds"];

kernelSuite("shares on a client with Linux 7", () => shareTests(recentShareClientRecipe, true));
kernelSuite("shares on a client with Linux 6.12", () => shareTests(shareClientRecipe, false));

/**
 * @param retriesSmbWrites false for Linux 6.10 to 6.19, which fail a write to an SMB share if the connection is reset
 * while they send it, whatever the server and the mount options are
 */
function shareTests(image: ImageRecipe, retriesSmbWrites: boolean): void {
  let setup: KernelLab;

  /** The commands that `share create` has printed, each with a mount point of its own and without a special timeout. */
  const mountCommands: string[] = [];

  async function createShare(share: string, ...options: string[]): Promise<void> {
    const output = await setup.cluster.run("n1", "share", "create", share, ...options);
    const command = /mount -t .* \/mnt$/m.exec(output)?.[0].replace("-o timeo=50 ", "");
    mountCommands.push(`mkdir -p /mnt/${share}; ${command}/${share}`);
  }

  async function mountShares(): Promise<void> {
    await setup.client.ok(`set -e; export PASSWD='${passwordOf("alice")}'; ${mountCommands.join("; ")}`);
  }

  async function hostsOf(service: string): Promise<string[]> {
    const { nodes } = (await setup.lab.get("n1", `/1.0/services/${service}`)) as PlacedReport;
    return nodes.map(({ node }) => node);
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-share", { image });
    const { lab, cluster, vip } = setup;
    await cluster.formedWithDisks(trio, async () => ["loop,4G,1"]);
    await cluster.settled("n1");
    await addUser(lab, "n1", "alice");
    await createShare("photos", "--user", "alice", "--vip", `${vip}/24`);
    await createShare("builds", "--nfs", "--client", clientAddress(lab.hosts.record().number));
  }, minutes(20).deadlineMs);
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    process.stderr.write((await setup.client.run("dmesg | tail -n 40")).output);
    for (const node of trio) process.stderr.write(await gatewayLog(setup.lab, node).catch(String));
  });
  afterAll(() => setup?.down());

  it("are found by avahi-browse, at the cluster's name and the virtual IP", async () => {
    const browse = (type: string) =>
      expect.poll(() => setup.client.ok(`avahi-browse --resolve --terminate --parsable ${type}`), {
        timeout: 60_000,
        interval: 1000,
      });
    await browse("_smb._tcp").toContain(`;${clusterName};${setup.vip};445;`);
    await browse("_nfs._tcp").toContain(`;${clusterName};${setup.vip};2049;"path=/builds"`);
  });

  it("are mounted by the cluster's name", async () => {
    await mountShares();
    const table = await setup.client.ok("cat /proc/mounts");
    expect(table).toContain(`//${clusterName}/photos /mnt/photos cifs rw`);
    expect(table).toContain(`${clusterName}:/builds /mnt/builds nfs4 rw`);
    expect(table).toMatch(/ nfs4 .*,timeo=600\b/);
  });

  it("complete the requests that the gateways had received but not answered when their host lost power", async () => {
    const { lab, client } = setup;
    const [host = ""] = await hostsOf("smb");
    await activateMdsOn(setup.cluster, host);
    await lab.run(host, ["pkill", "-STOP", "^(smbd|ganesha)"]);
    const requests = mountPoints.map(
      (path, index) =>
        `(s=$(date +%s); touch ${path}/late; echo "${path}: exit code $? after $(($(date +%s) - s)) s") >/run/late-${index} 2>&1 &`,
    );
    await client.ok(requests.join("\n"));
    const sockets = [
      "ss",
      "-Htn",
      "state",
      "established",
      "src",
      setup.vip,
      "( sport = 445 or sport = 2049 )",
    ];
    await lab.waitFor(
      "both requests to arrive",
      async () => (await lab.run(host, sockets)).match(/^[1-9]/gm)?.length === mountPoints.length,
      minutes(1),
    );
    await setup.loseHost(host);
    const results = await client.ok(
      'until [ -z "$(grep -L "exit code" /run/late-*)" ]; do sleep 0.5; done; cat /run/late-*',
      minutes(4).deadlineMs,
    );
    process.stderr.write(results);
    await setup.restoreHost(host);
    expect(results.match(/exit code 0 /g)).toHaveLength(mountPoints.length);
  });

  it("reconnect by NFS while they are idle, so that the new gateway ends its grace period early", async () => {
    const { lab, cluster, client } = setup;
    const [host = ""] = await hostsOf("nfs");
    const survivor = trio.find((node) => node !== host) ?? "";
    await client.ok("touch /mnt/builds/last-request");
    const lostAt = performance.now();
    await setup.loseHost(host);
    let shown: string | undefined;
    const isServed = async (): Promise<boolean> => {
      const { nodes } = (await lab.get(survivor, "/1.0/services/nfs")) as PlacedReport;
      if (!nodes.some(({ node, state }) => node !== host && state === "placed")) return false;
      const state = /State: +(.*)/.exec(await cluster.run(survivor, "share", "show", "builds"))?.[1];
      if (state !== shown)
        process.stderr.write(`after ${Math.round((performance.now() - lostAt) / 1000)} s: ${state}\n`);
      shown = state;
      return state === "served";
    };
    await lab.waitFor("the share to be served", isServed, { ...minutes(3), everyMs: 1000 });
    const { nodes } = (await lab.get(survivor, "/1.0/services/nfs")) as PlacedReport;
    const successor = nodes.find(({ node }) => node !== host)?.node ?? "";
    const log = await lab.run(successor, ["sh", "-c", "cat /var/lib/microceph/supervisors/nfs.*/log"]);
    await setup.restoreHost(host);
    expect(log).toMatch(/reclaim complete\(([1-9])\) clid count\(\1\)/);
  });

  it("finish the copies in progress when the host with both gateways and the active MDS loses power", async () => {
    const [host = ""] = await hostsOf("smb");
    expect(await hostsOf("nfs")).toEqual([host]);
    await activateMdsOn(setup.cluster, host);
    const copies = new KernelCopies(setup.client, mountPoints);
    await copies.start();
    await setup.loseHost(host);
    const results = await copies.finish();
    const failed = Object.entries(results).filter(([, output]) => output !== "exit code 0");
    const excused = failed.filter(
      ([target, output]) =>
        !retriesSmbWrites && target.startsWith("/mnt/photos/") && output.includes("connection abort"),
    );
    expect.soft(failed).toEqual(excused);
    await setup.client.ok(`umount ${mountPoints.join(" ")}`);
    await mountShares();
    // A copy that has reported success must be complete on every kernel.
    const damaged = await copies.damaged();
    expect(damaged.filter((target) => !excused.some(([reported]) => reported === target))).toEqual([]);
  });
}
