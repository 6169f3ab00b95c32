// NFS gateways on Ceph's blocklist, without their pool, and unable to mount an export at their start.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { NfsPair } from "#test/lab/support/nfs-pair.ts";

const unitDirectory = "/var/lib/microceph/supervisors/nfs.n1";
const config = "/var/lib/microceph/data/nfs/ceph-n1/ganesha.conf";

labSuite("two NFS gateways", () => {
  let nfs: NfsPair;
  const gatewayPid = (node: string): Promise<number> => nfs.gatewayPid(node);
  const untilWritable = (node: string): Promise<void> => nfs.untilWritable(node);

  beforeAll(async () => {
    nfs = await NfsPair.up("nfs");
  });
  afterAll(async () => {
    await nfs?.lab.down();
  });

  it("are restarted when Ceph has blocklisted them", async () => {
    const { lab, cluster, addresses } = nfs;
    const pid = await gatewayPid("n1");
    const clients = ["tell", "mds.home:0", "client"];
    type Session = { id: number; inst: string; client_metadata: { entity_id: string } };
    const session = (await cluster.cephJson<Session[]>("n3", ...clients, "ls")).find(
      ({ inst, client_metadata }) =>
        inst.includes(`${addresses.get("n1")}:`) && client_metadata.entity_id.startsWith("nfs."),
    );
    await cluster.ceph("n3", ...clients, "evict", `id=${session?.id}`);
    await lab.waitFor("another gateway process", async () => (await gatewayPid("n1")) !== pid, {
      ...minutes(1),
      everyMs: 1000,
    });
    await untilWritable("n1");
  });

  it("serve again after their pool was deleted", async () => {
    const { lab, cluster } = nfs;
    const pids = await Promise.all(["n1", "n2"].map(gatewayPid));
    await cluster.ceph("n3", "config", "set", "mon", "mon_allow_pool_delete", "true");
    await cluster.ceph("n3", "osd", "pool", "rm", ".nfs", ".nfs", "--yes-i-really-really-mean-it");
    await lab.waitFor(
      "other gateway processes",
      async () => (await Promise.all(["n1", "n2"].map(gatewayPid))).every((pid) => !pids.includes(pid)),
      { ...minutes(1), everyMs: 1000 },
    );
    await Promise.all(["n1", "n2"].map(untilWritable));
  });

  describe("that restart while a client holds a lock", () => {
    const often = { ...minutes(3), everyMs: 200 };
    const gatewayLog = (): Promise<string> => nfs.lab.run("n1", ["cat", `${unitDirectory}/log`]);

    async function client(...args: string[]): Promise<string> {
      const program = [process.execPath, join(checkout, "test/lab/support/nfs-client.ts")];
      const server = [nfs.addresses.get("n1") ?? "", "2049"];
      return (
        await nfs.lab.run("n3", [...program, "/run/nfs-client", ...server, ...args], minutes(1))
      ).trim();
    }

    /** Kills the supervisor too, so that its back-off does not grow from test to test. */
    async function crashGateway(): Promise<void> {
      const script = `cd ${unitDirectory}; kill -9 $(cut -d ' ' -f 1 supervisor.pid child); : >log`;
      await nfs.lab.run("n1", ["sh", "-ec", script]);
    }

    async function untilLogged(text: RegExp): Promise<void> {
      await nfs.lab.waitFor(`the gateway to log ${text}`, async () => text.test(await gatewayLog()), often);
    }

    /** A real client retries while the gateway is unreachable, but passes any error on to its programs. */
    async function expectClientToContinue(): Promise<void> {
      const claim = async (): Promise<string | false> => {
        const answer = await client("claim");
        return answer !== "UNREACHABLE" && answer;
      };
      expect(await nfs.lab.waitFor("the gateway to answer", claim, often)).toMatch(/^ok/);
      expect(await client("read")).toBe("ok kept");
    }

    beforeAll(async () => {
      expect(await client("open", "/shared/locked")).toMatch(/^ok/);
      expect([await client("lock"), await client("write", "kept")]).toEqual(["ok", "ok"]);
    });
    afterEach(async ({ task }) => {
      if (task.result?.state === "fail") process.stderr.write(await gatewayLog());
    });

    it("report their grace period for as long as they refuse to open files", async () => {
      const probe = () => nfs.lab.get("n1", "/1.0/services/nfs/probe");
      await crashGateway();
      await untilLogged(/SERVER INITIALIZED/);
      expect(await probe()).toEqual({
        present: true,
        problem: null,
        delay: expect.stringContaining("grace period"),
      });
      await expectClientToContinue();
      await expect
        .poll(probe, { timeout: 120_000, interval: 1000 })
        .toEqual({ present: true, problem: null, delay: null });
      await nfs.sh(`nfs-cp /etc/hostname 'nfs://${nfs.addresses.get("n1")}/shared/after-grace?version=4'`);
    });

    it("do not answer while the file system refuses them", async () => {
      const refuse = (value: string) =>
        nfs.cluster.ceph("n3", "fs", "set", "home", "refuse_client_session", value);
      await refuse("true");
      try {
        await crashGateway();
        await untilLogged(/Could not create export.*(?:Fatal errors|SERVER INITIALIZED)/s);
        expect(await client("claim")).toBe("UNREACHABLE");
      } finally {
        await refuse("false");
      }
      await expectClientToContinue();
    });

    it("serve the other exports if a directory was deleted, and that export when it is back", async () => {
      const { lab, cluster } = nfs;
      const directory = (verb: string) => cluster.ceph("n3", "fs", "subvolumegroup", verb, "home", "gone");
      const isListed = (): Promise<boolean> =>
        nfs.sh(`nfs-ls 'nfs://${nfs.addresses.get("n1")}/gone?version=4'`).then(() => true);
      await directory("create");
      await cluster.run(
        "n1",
        "nfs",
        "export",
        "create",
        "/gone",
        "--fs",
        "home",
        "--path",
        "/volumes/gone",
        "--client",
        "*",
      );
      await lab.waitFor("the new export", isListed, often);
      await directory("rm");
      await crashGateway();
      await expectClientToContinue();
      await expect
        .poll(() => conditionTexts(lab, "n3", "NFS_EXPORT_MISSING"), { timeout: 60_000, interval: 1000 })
        .toEqual([expect.stringContaining("/gone")]);
      await directory("create");
      await lab.waitFor("the export to return", isListed, often);
    });

    it("start at once with an export that names a client in two spellings", async () => {
      const twice = ["--client", "192.0.2.1", "--client", "192.0.2.1/32"];
      await nfs.cluster.run("n1", "nfs", "export", "create", "/twice", "--fs", "home", ...twice);
      await nfs.lab.waitFor("the new export", () => nfs.lab.run("n1", ["grep", "/twice", config]), often);
      await crashGateway();
      await expectClientToContinue();
      expect(await gatewayLog()).not.toContain("Fatal errors");
    });

    it("serve their exports if ganesha objects to a parameter", async () => {
      await nfs.lab.run("n1", ["sed", "-i", "s/Enable_RQUOTA/No_Such_Parameter/", config]);
      await crashGateway();
      await expectClientToContinue();
    });
  });
});
