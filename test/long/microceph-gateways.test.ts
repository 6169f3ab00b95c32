// Each member's own gateway settings, with the commands and requests that MicroCeph's users send.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDashboard } from "#test/lab/support/dashboard.ts";
import { GatewayClients } from "#test/lab/support/gateway-clients.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { inReleasedFormat } from "#test/lab/support/released.ts";

const nodes = ["n1", "n2", "n3"];
const ports = [80, 443, 8080, 8081, 8443];
const soon = { timeout: 120_000, interval: 1000 };

labSuite("gateways with their own settings", () => {
  let lab: Lab;
  let folder = "";
  let cluster: LabCluster;
  let clients: GatewayClients;
  const ip: Record<string, string> = {};
  const spare = (host: number): string => (ip.n1 ?? "").replace(/\d+$/, String(host));

  const run = (line: string, node = "n1") => cluster.run(node, ...line.split(" "));
  const refusal = async (line: string) => (await cluster.cli("n1", ...line.split(" "))).stderr;
  const served = (node: string) => clients.served(ip[node] ?? node, ports);
  const certificate = async (name: string): Promise<string> => {
    const pair = await clients.pair(name);
    return `--ssl-certificate ${pair.ssl_certificate} --ssl-private-key ${pair.ssl_private_key}`;
  };
  const commandsOn = (node: string): string =>
    lab
      .processes(node)
      .map(({ args }) => args[0])
      .join(" ");

  beforeAll(async () => {
    // The lab's usual configuration omits the manager module behind `ceph nfs`.
    folder = await mkdtemp(join(tmpdir(), "microceph-gateways-"));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(folder);
    await inReleasedFormat(async () => {
      lab = await Lab.up("microceph-gateways", { nodes: 3 });
      cluster = new LabCluster(lab);
      await cluster.formedWithDisks(nodes);
    });
    clients = new GatewayClients(lab);
    for (const node of nodes) ip[node] = (await lab.node(node)).ip;
  });
  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  });

  it("need the new format", async () => {
    await run("enable rgw --target n1 --port 8080");
    for (const options of ["--target n2 --port 8081", `--target n1 --bind-address ${ip.n1}`])
      expect(await refusal(`enable rgw ${options}`)).toContain("[MEMBERS_NOT_UPGRADED]");
    expect([await served("n1"), await served("n2")]).toEqual([["8080:http"], []]);
    await run("mesh setting set format auto");
    for (const node of nodes)
      await expect
        .poll(async () => JSON.stringify(await lab.get(node, "/1.0/cluster/capabilities")), soon)
        .toContain("rgw-bind-address");
  });

  it("change only the member that a request names", async () => {
    const pid = clients.pid("n1");
    const payload = {
      BindAddress: "",
      Port: 8081,
      SSLPort: 443,
      SSL: null,
      SSLCertificate: "",
      SSLPrivateKey: "",
    };
    const send = (fields: object) =>
      clients.send("n1", "PUT /1.0/services/rgw?target=n2", {
        name: "rgw",
        bool: true,
        payload: JSON.stringify({ ...payload, ...fields }),
      });
    expect(await send({})).toEqual({ status: 200, error: "" });
    expect(await served("n2")).toEqual(["8081:http"]);
    expect(await send({ Port: 0 })).toEqual({ status: 200, error: "" });
    expect(await served("n2")).toEqual(["8080:http"]);
    await run(`enable rgw --target n2 --ssl-port 8443 ${await certificate("own")}`);
    await run("enable rgw --target n2");
    expect([await served("n1"), await served("n2"), clients.pid("n1")]).toEqual([
      ["8080:http"],
      ["8443:own"],
      pid,
    ]);
    const { stderr } = await cluster.cli("n1", "enable", "rgw", "--port", "8081");
    expect(stderr).toContain("the gateway on n2 keeps its own settings");
    expect([await served("n1"), await served("n2")]).toEqual([["8081:http"], ["8443:own"]]);
  });

  it("get the authority's certificate on one member", async () => {
    await run("enable rgw --target n3 --https");
    const check = [
      "sh",
      "-c",
      `cat >/run/ca.crt; curl -sf --noproxy "*" --cacert /run/ca.crt https://${ip.n3}/`,
    ];
    await lab.run("n1", check, { ...minutes(1), input: await run("certificate authority") });
    expect(await served("n1")).toEqual(["8081:http"]);
    await run("disable rgw --target n3");
  });

  it("listen at one address, which the virtual IP uses", async () => {
    const [bound, vip] = [spare(150), spare(200)];
    expect(await refusal(`enable rgw --target n1 --bind-address ${bound}`)).toContain("is not assigned");
    expect((await cluster.cli("n1", "enable", "rgw", "--bind-address", "")).exitCode).toBe(2);
    await lab.run("n1", [
      "sh",
      "-c",
      `ip addr add ${bound}/24 dev $(ip -o addr show to ${ip.n1} | cut -d' ' -f2)`,
    ]);
    await expect
      .poll(() => refusal(`enable rgw --target n1 --bind-address ${bound} --port 8080`), soon)
      .not.toContain("[USAGE]");
    expect([await served("n1"), await served(bound)]).toEqual([[], ["8080:http"]]);
    await run(`enable ingress --vip ${vip} --target n3`);
    await expect.poll(() => served(vip), soon).toEqual(["80:http", "443:own"]);
    await run("disable rgw");
    expect(await served(vip)).toEqual(["443:own"]);
    await run("disable ingress --all");
    await run(`enable rgw --target n1 --bind-address ${bound} --port 8080`);
  });

  it("get a new certificate one by one, and keep their address", async () => {
    await run(`certificate set rgw ${await certificate("common")} --restart`);
    await run(`certificate set rgw ${await certificate("renewed")}`, "n2");
    const all = async () => [await served("n1"), await served(spare(150)), await served("n2")];
    expect(await all()).toEqual([[], ["443:common", "8080:http"], ["8443:renewed"]]);
    await run(`certificate set rgw ${await certificate("last")} --target n2 --restart`);
    expect(await all()).toEqual([[], ["443:common", "8080:http"], ["8443:last"]]);
    await run("enable rgw --target n1 --port 8080");
    expect(await served("n1")).toEqual(["443:common", "8080:http"]);
  });

  it("are gone when `disable` returns, which can be repeated", async () => {
    await run("enable rbd-mirror --target n3");
    for (const [service, node, program] of [
      ["rgw", "n1", "radosgw"],
      ["mgr", "n3", "ceph-mgr"],
      ["rbd-mirror", "n3", "rbd-mirror"],
    ] as const) {
      expect(commandsOn(node)).toContain(program);
      await run(`disable ${service} --target ${node}`, "n2");
      expect(commandsOn(node)).not.toContain(program);
      await run(`disable ${service} --target ${node}`);
    }
    expect((await clients.send("n2", "DELETE /1.0/services/rgw?target=n1")).status).toBe(200);
    expect(await served("n2")).toEqual(["8443:last"]);
  });

  it("keep their settings when an option for Keystone changes", async () => {
    const option = "rgw_swift_account_in_url";
    await run(`cluster config set ${option} true`);
    expect(await run(`cluster config get ${option}`)).toContain(`${option} = true`);
    await run(`cluster config reset ${option}`);
    expect(await run("cluster config list")).not.toContain(option);
    await expect.poll(() => served("n2"), soon).toEqual(["8443:last"]);
  });

  it("have their own NFS port, but one minimum version", async () => {
    const nfs = "enable nfs --cluster-id files";
    await run(`${nfs} --v4-min-version 0 --target n1`);
    expect(await refusal(`${nfs} --v4-min-version 2 --target n2`)).toContain("the same minimum version");
    await run(`${nfs} --bind-port 2051 --target n2`);
    expect(await run("status")).toMatch(/Services: .*, nfs\.files, osd/);
    await cluster.ceph("n1", "fs", "volume", "create", "home");
    await expect
      .poll(
        async () =>
          (await lab.exec("n1", "ceph nfs export create cephfs files /home home".split(" "), minutes(1)))
            .stderr,
        soon,
      )
      .toBe("");
    for (const [node, port] of [
      ["n1", 2049],
      ["n2", 2051],
    ] as const) {
      const list = ["nfs-ls", `nfs://${ip[node]}/home?version=4&nfsport=${port}`];
      await expect.poll(async () => (await lab.exec("n3", list, minutes(1))).exitCode, soon).toBe(0);
    }
    await run("disable nfs --cluster-id files --all");
  });

  it("take their settings along when their host fails", async () => {
    await run("enable rgw --count 1");
    await run("mesh setting set grace.service 10");
    await lab.kill("n2", "all");
    const urls = async () =>
      ((await lab.get("n1", "/1.0/services/rgw")) as PlacedReport).nodes.map(
        ({ url, state }) => `${url} ${state}`,
      );
    await expect.poll(urls, { ...soon, timeout: 240_000 }).toEqual([`https://${ip.n1}:8443 placed`]);
    expect(await served("n1")).toEqual(["8443:last"]);
    await run("enable rgw --target n1");
    expect(await served("n1")).toEqual(["8443:last"]);
  });
});
