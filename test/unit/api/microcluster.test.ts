// What microcluster's client library sends (canonical/microcluster, internal/rest/client), and what it reads.
import { describe, expect, test } from "vitest";
import { type RawReply, type RunningServer, raw, runServer } from "./running-server.ts";

const send = (
  { socketPath }: RunningServer,
  method: string,
  path: string,
  body?: object,
): Promise<RawReply> =>
  raw(socketPath, method, path, body === undefined ? undefined : JSON.stringify(body), {
    "user-agent": "Go-http-client/1.1",
  });

describe("a client of microcluster", () => {
  test("changes nothing here when it names another member as the target", async () => {
    await using api = await runServer();
    for (const [method, path, body] of [
      ["POST", "/core/control", { bootstrap: true }],
      ["POST", "/core/control/tokens", { name: "n4" }],
      ["DELETE", "/core/1.0/cluster/n3", undefined],
    ] as const) {
      const { status, body: reply } = await send(api, method, `${path}?target=n2`, body);
      expect([status, reply.error], path).toEqual([400, expect.stringContaining("cannot be forwarded")]);
    }
    expect((await send(api, "POST", "/core/control/tokens?target=n1", { name: "n4" })).status).toBe(200);
  });

  test("reads Ceph's version, the address and whether the node is ready", async () => {
    await using api = await runServer();
    const { status, body } = await send(api, "GET", "/core/1.0");
    expect(status).toBe(200);
    expect(body.metadata).toMatchObject({ name: "n1", ready: true, extensions: ["mesh"] });
    expect(body.metadata.address).toMatch(/^10\.77\.0\.11:7443$/);
    expect(/\d+\.\d+\.\d+/.exec(body.metadata.version)?.[0]).toBe("16.2.15");
    expect((await send(api, "GET", "/core/1.0/ready")).status).toBe(200);
    api.operations.report = { ...api.operations.report, health: null };
    expect((await send(api, "GET", "/core/1.0/ready")).status).toBeGreaterThanOrEqual(400);
    const asReleased = { status: 200, body: { metadata: { ready: false } } };
    expect(await send(api, "GET", "/core/1.0/ready?storage=true")).toMatchObject(asReleased);
    expect(await raw(api.socketPath, "GET", "/core/1.0/ready")).toMatchObject(asReleased);
  });

  test("makes a token that lasts so many nanoseconds, and gets it as text", async () => {
    await using api = await runServer();
    const hour = { name: "n4", expire_after: 3_600_000_000_000 };
    expect((await send(api, "POST", "/core/control/tokens", hour)).body.metadata).toBe("token-of-n4");
    expect(api.operations.inputOf("issueToken")).toEqual({ name: "n4", expire_after: 3600 });
    // As this path took it before: seconds; and without a word three hours.
    await send(api, "POST", "/core/control/tokens", { name: "n5", expire_after: 600 });
    await send(api, "POST", "/core/control/tokens", { name: "n6" });
    const made = api.operations.calls.filter(({ operation }) => operation === "issueToken");
    expect(made.map(({ input }) => (input as { expire_after: number }).expire_after)).toEqual([
      3600, 600, 10_800,
    ]);
    expect((await send(api, "POST", "/core/control/tokens", { name: "" })).status).toBe(400);
  });

  test("founds a cluster with MicroCeph's settings, and hears of it when it is done", async () => {
    await using api = await runServer();
    const { self, ...rest } = api.operations.report;
    const config = {
      MonIp: "10.0.0.1",
      PublicNet: "10.0.0.0/24",
      ClusterNet: "",
      V2Only: "false",
      DeferCeph: "false",
    };
    const asked = { bootstrap: true, name: "n1", address: "10.0.0.1:7443", join_token: "", config };
    const again = await send(api, "POST", "/core/control", asked);
    // The handler decides, because a cluster that formed by itself may still be bootstrapped.
    expect(again.body.error).toBe("n1 is a member of microceph already");
    api.operations.report = { ...rest, self: { ...self, state: "fresh" }, cluster: null, members: [] };
    expect((await send(api, "POST", "/core/control", asked)).body).toMatchObject({
      type: "sync",
      metadata: {},
    });
    expect(api.operations.inputOf("bootstrap")).toEqual({
      ...{ microcephIp: "10.0.0.1", monIp: "10.0.0.1", publicNetwork: "10.0.0.0/24", v2Only: false },
    });
    expect((await send(api, "POST", "/core/control", { ...asked, name: "n9" })).status).toBe(400);
    const adopted = { ...asked, config: { ...config, AdoptFSID: "x" } };
    expect((await send(api, "POST", "/core/control", adopted)).body.error).toContain("AdoptFSID");
    const fsid = "00000000-1111-2222-3333-444444444444";
    const adoption = { ...config, AdoptFSID: fsid, AdoptMonHosts: "10.0.0.7,10.0.0.8", AdoptAdminKey: "key" };
    expect((await send(api, "POST", "/core/control", { ...asked, config: adoption })).status).toBe(200);
    expect(api.operations.inputOf("adoptCluster")).toMatchObject({
      fsid,
      monHosts: "10.0.0.7,10.0.0.8",
      adminKey: "key",
    });
    expect((await send(api, "POST", "/core/control", {})).status).toBe(400);
  });

  test("joins by a token", async () => {
    await using api = await runServer();
    const { self, ...rest } = api.operations.report;
    api.operations.report = { ...rest, self: { ...self, state: "fresh" }, cluster: null, members: [] };
    const asked = { join_token: "t".repeat(20), name: "n1", address: "[fd00::1]:7443", config: null };
    expect((await send(api, "POST", "/core/control", asked)).status).toBe(200);
    expect(api.operations.inputOf("joinByToken")).toEqual({ token: "t".repeat(20), microcephIp: "fd00::1" });
  });

  test("removes a member, by force where it is lost, and hears why it failed", async () => {
    await using api = await runServer();
    expect((await send(api, "DELETE", "/core/1.0/cluster/n2?force=1")).status).toBe(200);
    expect(api.operations.inputOf("removeMember")).toMatchObject({ node: "n2", force: true, dead: false });
    api.operations.jobFailure = { code: "LAST_MEMBER", message: "n2 is the last member" };
    const refused = await send(api, "DELETE", "/core/1.0/cluster/n2");
    expect([refused.status, refused.body.error]).toEqual([409, "n2 is the last member"]);
  });

  test("has services run with settings in a string", async () => {
    await using api = await runServer();
    const enable = async (name: string, payload: object): Promise<unknown> => {
      const body = { name, bool: true, payload: JSON.stringify(payload) };
      expect((await send(api, "PUT", `/1.0/services/${name}`, body)).status).toBe(200);
      return api.operations.calls.findLast(({ operation }) => operation !== "waitForJob")?.input;
    };
    const unset = { SSLPort: 0, SSLCertificate: "", SSLPrivateKey: "" };
    expect(await enable("rgw", { Port: 8080, ...unset })).toEqual({ targets: [], port: 8080 });
    const current = { ...unset, BindAddress: "", Port: 0, SSLPort: 443, SSL: null };
    expect(await enable("rgw", current)).toEqual({ targets: [] });
    const bound = await enable("rgw", { ...current, BindAddress: "192.0.2.1", SSL: true });
    expect(bound).toEqual({ targets: [], bind_address: "192.0.2.1", ssl: true, ssl_port: 443 });
    const nfs = { cluster_id: "share", v4_min_version: 0, bind_address: "0.0.0.0", bind_port: 2049 };
    expect(await enable("nfs", nfs)).toEqual({ targets: [], ...nfs });
    expect(await enable("mds", {})).toMatchObject({ targets: [] });
    const wrong = await send(api, "PUT", "/1.0/services/rgw", { name: "rgw", payload: "port=80" });
    expect([wrong.status, wrong.body.error]).toEqual([400, expect.stringContaining("payload")]);
  });

  test("gives gateways another certificate", async () => {
    await using api = await runServer();
    const pair = { ssl_certificate: "Y2VydA==", ssl_private_key: "a2V5" };
    const { status } = await send(api, "PUT", "/1.0/certificates/rgw", { ...pair, restart: true });
    expect([status, api.operations.inputOf("setGatewayCertificate")]).toEqual([200, pair]);
  });
});
