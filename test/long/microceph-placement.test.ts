// S3 gateways in the placement policy, as an orchestrator that was written for MicroCeph uses them.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { PlacementStatus } from "#features/lifecycle/roles/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { GatewayClients, type Pair } from "#test/lab/support/gateway-clients.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const nodes = ["n1", "n2", "n3"];
const ports = [80, 443, 8080, 8081, 8443];
const plain = (port?: number) => ({ rgw: { enabled: true, ssl: false, port } });
const encrypted = (fields: object = {}) => ({ rgw: { enabled: true, ssl: true, ...fields } });
const off = { rgw: { enabled: false } };

labSuite("S3 gateways in the placement policy", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let clients: GatewayClients;
  let first: Pair;
  let second: Pair;
  let credentials = "";
  const ip: Record<string, string> = {};

  const put = (members: object, node = "n1", query = "") =>
    clients.send(node, `PUT /1.0/placement${query}`, { mode: "reconcile", members });
  const apply = async (members: object, node?: string): Promise<void> =>
    expect(await put(members, node)).toEqual({ status: 200, error: "" });
  const status = async () => (await lab.get("n1", "/1.0/placement")) as PlacementStatus;
  const frontend = async (node: string) =>
    (await status()).observed.find(({ member }) => member === node)?.rgw_frontend;
  const served = (node: string) => clients.served(ip[node] ?? "", ports);
  const shell = (node: string, script: string) => lab.run(node, ["sh", "-c", script], minutes(3));
  const curl = (): string =>
    `curl -sfk -m 20 --noproxy '*' --aws-sigv4 aws:amz:default:s3 --user ${credentials}`;
  const read = (url: string) => shell("n1", `${curl()} ${url}/notes/one`);
  const keyFiles = (node: string) =>
    shell(
      node,
      "find /var/lib/microceph/data -path '*rgw*' \\( -name '*.key' -o -name '*.crt' \\) -printf '%m '",
    );

  beforeAll(async () => {
    lab = await Lab.up("microceph-placement", { nodes: 3 });
    cluster = new LabCluster(lab);
    clients = new GatewayClients(lab);
    await cluster.formedWithDisks(nodes);
    await cluster.run("n1", "log", "set-level", "debug");
    for (const node of nodes) ip[node] = (await lab.node(node)).ip;
    [first, second] = [await clients.pair("first"), await clients.pair("second")];
  });
  afterAll(() => lab?.down());

  it("refuses an invalid policy, and stores nothing", async () => {
    expect(await lab.get("n1", "/1.0/cluster/capabilities")).toEqual({
      supported: expect.arrayContaining(["placement-rgw", "rgw-bind-address"]),
    });
    const invalid = [
      { rgw: true },
      { rgw: {} },
      { rgw: { enabled: true } },
      { rgw: { ...plain().rgw, ...first } },
      encrypted({ ssl_certificate: first.ssl_certificate }),
      encrypted({ ssl_private_key: first.ssl_private_key }),
      encrypted({ ssl_certificate: "?", ssl_private_key: "?" }),
      encrypted({ ssl_certificate: btoa("text"), ssl_private_key: btoa("text") }),
      encrypted({ port: 9000, ssl_port: 9000 }),
      plain(70_000),
      plain(-80),
      plain(3300),
    ];
    for (const n1 of invalid) expect((await put({ n1 })).status, JSON.stringify(n1)).toBe(400);
    expect((await put({ n9: plain() })).status).toBe(400);
    for (const mode of ["preview", undefined])
      expect((await clients.send("n1", "PUT /1.0/placement", { mode, members: {} })).status).toBe(400);
    expect((await status()).active).toBe(false);
  });

  it("serves HTTP at the policy's port, and restarts only for a change", async () => {
    await apply({ n1: plain(8080) });
    expect([await served("n1"), await frontend("n1")]).toEqual([["8080:http"], { port: 8080, ssl: false }]);
    const { keys } = JSON.parse(
      await cluster.run("n1", "s3", "user", "add", "app", "--format", "json"),
    ) as S3User;
    credentials = `${keys[0]?.access_key}:${keys[0]?.secret_key}`;
    const bucket = `http://${ip.n1}:8080/notes`;
    await shell(
      "n2",
      `${curl()} -X PUT ${bucket} && ${curl()} -X PUT -H 'Content-Type: text/plain' -d kept ${bucket}/one`,
    );
    const pid = clients.pid("n1");
    await apply({ n1: plain(8080) });
    expect(clients.pid("n1")).toBe(pid);
    await apply({ n1: plain() });
    expect([await served("n1"), await frontend("n1")]).toEqual([["80:http"], { port: 80, ssl: false }]);
  });

  it("serves only HTTPS with a certificate, keeps it, and replaces it", async () => {
    await apply({ n1: encrypted(first) });
    expect([await served("n1"), await frontend("n1")]).toEqual([["443:first"], { ssl_port: 443, ssl: true }]);
    // The gateway runs without root's privileges, and reads the files through its group.
    expect(await keyFiles("n1")).toBe("640 640 ");
    const pid = clients.pid("n1");
    await apply({ n1: encrypted() });
    const before = await status();
    expect((await put({ n1: encrypted({ ...first, ssl_private_key: second.ssl_private_key }) })).status).toBe(
      400,
    );
    expect([clients.pid("n1"), await status()]).toEqual([pid, before]);
    expect(before.placement_refusal).toBeUndefined();
    await apply({ n1: encrypted({ ...second, port: 8080, ssl_port: 8443 }) });
    expect(await served("n1")).toEqual(["8080:http", "8443:second"]);
    expect(await read(`https://${ip.n1}:8443`)).toBe("kept");
    const row = await cluster.run("n1", "cluster", "sql", "select port, ssl_port, ssl from rgw_frontends");
    expect(row).toMatch(/8080 +\| +8443 +\| +1 /);
  });

  it("has no key in its replies, its store or its log", async () => {
    const needles = [first, second].flatMap(({ ssl_private_key: key }) => [
      key.slice(200, 260),
      atob(key).split("\n")[3] ?? "",
    ]);
    const replies = JSON.stringify([await status(), await lab.get("n1", "/1.0/jobs")]) + lab.logs(100_000);
    for (const needle of needles) {
      expect(replies.includes(needle)).toBe(false);
      expect(await shell("n1", `grep -lF -e '${needle}' /var/lib/microceph/state.db*; echo $?`)).toBe("1\n");
    }
  });

  it("ends HTTPS only when asked, and starts a gateway that was stopped", async () => {
    await apply({ n1: plain() });
    expect([await served("n1"), await keyFiles("n1")]).toEqual([["80:http"], ""]);
    const supervisor = lab
      .processes("n1")
      .find(({ args }) => args.some((one) => one.endsWith("supervisors/rgw.n1")));
    await lab.run("n1", ["kill", String(supervisor?.innerPid)]);
    await expect.poll(() => clients.pid("n1"), { timeout: 60_000 }).toBeUndefined();
    await apply({ n1: plain() });
    expect(await read(`http://${ip.n1}`)).toBe("kept");
  });

  it("leaves a gateway alone that the policy does not mention", async () => {
    const pid = clients.pid("n1");
    await apply({ n1: {} });
    await apply({});
    expect(await status()).toMatchObject({ active: true, policy: { members: {} } });
    expect((await clients.send("n1", "DELETE /1.0/placement")).status).toBe(200);
    expect([(await status()).active, clients.pid("n1")]).toEqual([false, pid]);
  });

  it("removes a gateway with its key, and never falls back to HTTP", async () => {
    await apply({ n1: encrypted(first) });
    await apply({ n1: off });
    expect([clients.pid("n1"), await frontend("n1"), await keyFiles("n1")]).toEqual([
      undefined,
      undefined,
      "",
    ]);
    await apply({ n1: off });
    expect((await put({ n1: encrypted() })).status).toBe(500);
    expect(await served("n1")).toEqual([]);
    expect((await status()).policy?.members).toEqual({ n1: encrypted({ ssl_port: 443 }) });
  });

  it("moves a gateway between other members, while one of them always serves", async () => {
    await apply({ n2: plain(8080) });
    await apply({ n2: plain(8081) }, "n3");
    expect(await served("n2")).toEqual(["8081:http"]);
    const either = `${curl()} http://${ip.n2}:8081/notes/one || ${curl()} http://${ip.n3}:8081/notes/one || printf lost`;
    const reads = shell("n1", `until [ -e /run/moved ]; do ${either}; echo; sleep 0.2; done`);
    await apply({ n2: off, n3: plain(8081) }).finally(() => shell("n1", "touch /run/moved"));
    expect(new Set((await reads).trim().split("\n"))).toEqual(new Set(["kept"]));
    expect([await served("n2"), await served("n3")]).toEqual([[], ["8081:http"]]);
  });

  it("applies one of two concurrent policies", async () => {
    const replies = await Promise.all([put({ n3: plain(8080) }), put({ n3: plain() }, "n1", "?target=n2")]);
    expect(replies.map((one) => one.status).sort()).toEqual([200, 409]);
    expect(await served("n3")).toEqual([replies[0]?.status === 200 ? "8080:http" : "80:http"]);
  });

  it("adds what it can while a member is offline, and removes nothing", async () => {
    const before = await frontend("n3");
    await lab.kill("n3", "all");
    const { status: code, error } = await put({ n2: plain(8080), n3: plain(8081) });
    expect([code, error]).toEqual([500, expect.stringContaining("enabling RGW on n3:")]);
    expect([await served("n2"), await frontend("n3")]).toEqual([["8080:http"], before]);
    expect((await put({ n2: off, n3: plain(8081) })).status).toBe(500);
    const held = await status();
    expect(held).toMatchObject({
      policy: { members: { n2: off } },
      placement_refusal: expect.stringContaining("enabling RGW on n3:"),
    });
    // Unlike MicroCeph, which stores such a policy and answers 500.
    const withoutControl = {
      n1: { control: false },
      n2: { control: false, ...off },
      n3: { control: false, ...plain(8081) },
    };
    expect(await put(withoutControl)).toEqual({ status: 400, error: expect.stringContaining("keep-one") });
    expect([(await status()).policy, await cluster.monitors("n1")]).toEqual([held.policy, nodes]);
    expect(await read(`http://${ip.n2}:8080`)).toBe("kept");
  });

  it("removes all gateways, also when it is asked twice", async () => {
    await lab.start("n3");
    await cluster.formed(nodes);
    for (const _ of [1, 2]) await apply({ n1: off, n2: off, n3: off });
    expect(nodes.flatMap((node) => clients.pid(node) ?? [])).toEqual([]);
    expect((await status()).observed.filter(({ rgw }) => rgw)).toEqual([]);
  });
});
