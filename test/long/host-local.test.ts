// A laptop's cluster at 127.0.0.1, from its bootstrap without a network to its second member.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { signedCurl } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const wait = { ...minutes(2), everyMs: 1000 };
const original = "/var/lib/microceph/original";

labSuite("a host-local cluster", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let address: string;
  let curl: string;
  let digest: string;
  const objects: string[] = [];
  const sh = (script: string, node = "n1"): Promise<string> =>
    lab.run(node, ["sh", "-ec", script], minutes(3));
  const goOffline = (): Promise<string> => sh("ip addr flush dev eth0; ip link set eth0 down");
  const goOnline = (ip: string): Promise<string> =>
    sh(`ip link set eth0 up; ip addr replace ${ip}/24 dev eth0`);

  /** Writes one more object, and compares all objects as `node` reads them from `host`. */
  async function expectObjects(node = "n1", host = "127.0.0.1"): Promise<void> {
    await lab.waitFor("S3", () => sh(`${curl} -m 5 http://127.0.0.1/photos`), wait);
    const name = `photos/${objects.length}`;
    await sh(`${curl} -T ${original} http://127.0.0.1/${name}`);
    objects.push(name);
    for (const one of objects)
      expect(await sh(`${curl} http://${host}/${one} | sha256sum`, node), one).toBe(digest);
  }

  beforeAll(async () => {
    lab = await Lab.up("host-local", { nodes: 2, bare: true, steps: true });
    cluster = new LabCluster(lab);
    address = (await lab.node("n1")).ip;
    await goOffline();
    await lab.start("n1");
    expect((await cluster.cli("n1", "cluster", "bootstrap")).stderr).toContain("--mon-ip 127.0.0.1");
    await sh(
      "microceph cluster bootstrap --mon-ip 127.0.0.1; microceph disk add loop,2G,1; microceph enable rgw",
    );
    const { keys } = JSON.parse(await sh("microceph s3 user add alice --format json")) as S3User;
    curl = `${signedCurl(keys[0] ?? { access_key: "", secret_key: "" })} -m 60`;
    await sh(`${curl} -X PUT http://127.0.0.1/photos`);
    digest = await sh(`head -c 5M /dev/urandom | tee ${original} | sha256sum`);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("serves S3 without a network, also after a reboot with another network card", async () => {
    await expectObjects();
    await sh("ip link set eth0 address 02:00:00:00:00:99");
    await lab.kill("n1", "all");
    await lab.start("n1");
    expect(await sh("ip -o addr show dev eth0")).toBe("");
    await expectObjects();
    expect(await cluster.ceph("n1", "health", "detail")).not.toContain("OSD_UNREACHABLE");
  });

  it("restarts no daemon when networks come and go", async () => {
    const before = cluster.daemons("n1");
    for (const ip of ["10.88.0.5", null, address]) {
      await (ip === null ? goOffline() : goOnline(ip));
      const expected = ["127.0.0.1", ip ?? []].flat().join();
      await lab.waitFor(
        `the addresses ${expected}`,
        async () => (await lab.mesh("n1")).members[0]?.addresses.join() === expected,
        wait,
      );
      await expectObjects();
    }
    expect(cluster.daemons("n1")).toEqual(before);
  });

  it("is invisible to a fresh node that knows its address, even with automatic admission", async () => {
    await sh("microceph mesh admission auto");
    await lab.start("n2");
    await cluster.run("n2", "mesh", "add", address);
    for (const command of ["cluster add n2", `enable ingress --vip ${address.replace(/\d+$/, "200")}/24`])
      expect
        .soft((await cluster.cli("n1", ...command.split(" "))).stderr, command)
        .toMatch(/host-local.*--move/s);
    await lab.waitFor(
      "four refused connections from n2",
      async (note) => {
        const metrics = String((await lab.api("n1", "GET", "/1.0/metrics")).body);
        note(metrics.match(/.*lobby.*/g) ?? metrics);
        return Number(/lobby.*closed\S* (\d+)/.exec(metrics)?.[1]) >= 4;
      },
      minutes(1),
    );
    expect.soft(await sh("ss -Hlun")).not.toMatch(/:(5353|3702)\b/);
    const [own, fresh] = [await lab.mesh("n1"), await lab.mesh("n2")];
    expect.soft(fresh.self.state).toBe("fresh");
    expect.soft(JSON.stringify(fresh)).not.toContain(own.self.id);
    expect.soft(JSON.stringify(own)).not.toContain(fresh.self.id);
  });

  it("moves to a network despite a crash, admits a second node, and keeps its objects", async () => {
    await sh("microceph mesh admission approve");
    const move = ["cluster", "network", "set", "--public", address.replace(/\d+$/, "0/24"), "--move"];
    await lab.crashAtStep("n1", /monmaptool/);
    const interrupted = cluster.cli("n1", ...move);
    await lab.waitFor("the crash", async () => lab.crashedAt("n1"), minutes(1));
    await lab.start("n1");
    await interrupted;
    await lab.waitFor("the approval of n2", () => sh("microceph mesh approve n2"), wait);
    await cluster.formed(["n1", "n2"], wait);
    await sh("microceph waitready --timeout 120; microceph disk add loop,2G,1", "n2");
    await expectObjects("n2", address);
    expect
      .soft(await sh("ceph mon dump; ceph osd dump | grep ^osd; ceph fs dump; microceph cluster list", "n2"))
      .not.toContain("127.0.0.1");
    expect.soft(await sh("cat /var/lib/microceph/conf/ceph.conf")).not.toContain("127.0.0.");
    expect.soft(await sh("ss -Hlun")).toContain(":5353");
  });
});

labSuite("a host-local cluster that is created beside a fresh node", () => {
  let lab: Lab;

  beforeAll(async () => {
    lab = await Lab.up("host-local-lan", { nodes: 2, admission: "auto" });
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("admits that node only after the move, which returns when S3 works again", async () => {
    const cluster = new LabCluster(lab);
    const sh = (script: string): Promise<string> => lab.run("n1", ["sh", "-ec", script], minutes(4));
    const [{ ip }, fresh] = [await lab.node("n1"), (await lab.mesh("n2")).self.id];
    await lab.waitFor(
      "the discovery of n2",
      async () => JSON.stringify(await lab.mesh("n1")).includes(fresh),
      wait,
    );
    await sh(
      "microceph cluster bootstrap --public-network 127.0.0.0/8; microceph disk add loop,2G,1; microceph enable rgw",
    );
    const { keys } = JSON.parse(await sh("microceph s3 user add alice --format json")) as S3User;
    const curl = `${signedCurl(keys[0] ?? { access_key: "", secret_key: "" })} -m 60`;
    await sh(
      `${curl} -X PUT http://127.0.0.1/photos; echo kept >${original}; ${curl} -T ${original} http://127.0.0.1/photos/a`,
    );
    expect.soft(JSON.stringify(await cluster.journal("n1"))).not.toContain(fresh);
    expect.soft((await lab.mesh("n2")).self.state).toBe("fresh");
    expect.soft(await sh("ss -Hlun")).not.toContain(":5353");

    const output = await sh(`microceph cluster network set --public ${ip.replace(/\d+$/, "0/24")} --move`);
    expect.soft(await sh(`${curl} http://${ip}/photos/a`)).toContain("kept");
    expect.soft(output).not.toContain("Warning");
    await cluster.formed(["n1", "n2"], wait);
  });
});
