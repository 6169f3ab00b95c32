// Every command and call of docs/reference/microceph.md, through the real CLI and server.

import { describe, expect, test, vi } from "vitest";
import { managerRoutes } from "#ceph/orchestrator/manager-routes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { pageCalls } from "#features/admin/page-server/page-calls.ts";
import { microcephRows } from "#test/support/microceph-page.ts";
import { microceph, TestIo } from "../cli/run-in-process.ts";
import { type RawReply, type RunningServer, raw, runServer } from "./running-server.ts";
import { freshStatus } from "./stub-operations.ts";

function send(
  api: RunningServer,
  call: string,
  body?: string,
  agent = "Go-http-client/1.1",
): Promise<RawReply> {
  const [method = "", path = ""] = call.split(" ");
  const headers = { "user-agent": agent, "content-length": String(Buffer.byteLength(body ?? "")) };
  return raw(api.socketPath, method, path, body, headers);
}

test.for(microcephRows("Commands").flatMap(({ names }) => names))("%s", async (line) => {
  await using api = await runServer();
  if (line.endsWith("bootstrap")) api.operations.report = freshStatus();
  const filled = line.replace("TOKEN", "t".repeat(20)).replace(/\.\/s3\.\w+/g, "Y2VydA==");
  const words = [...filled.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
  const io = new TestIo();
  io.answers = ["", "", ""];
  const { code, stderr } = await microceph(api.stateDir, words.slice(1), io);
  expect(code, stderr).toBe(0);
});

test.for(microcephRows("API").flatMap((row) => row.names.map((call) => [call, row] as const)))(
  "%s",
  async ([call, { body, absent }]) => {
    await using api = await runServer();
    if (call === "POST /core/control") api.operations.report = freshStatus();
    const reply = await send(api, call, body);
    expect(reply.status, reply.body.error).toBe(absent ? 404 : 200);
  },
);

test("MicroCloud finds a fresh node ready, and a member initialized also while Ceph is silent", async () => {
  await using api = await runServer();
  api.operations.report = { ...api.operations.report, health: null };
  expect((await send(api, "GET /core/1.0")).body.metadata.ready).toBe(true);
  api.operations.report = freshStatus();
  expect((await send(api, "GET /core/1.0/ready")).status).toBe(200);
  expect((await send(api, "GET /core/1.0")).body.metadata.ready).toBe(false);
});

test("a disk's removal keeps MicroCeph's two consents apart", async () => {
  await using api = await runServer();
  await send(api, "DELETE /1.0/disks/1", '{"osdid":1,"bypass_safety":false,"confirm_downgrade":true}');
  expect(api.operations.inputOf("removeDisk")).toMatchObject({
    osdid: 1,
    bypass_safety_checks: false,
    confirm_crush_downgrade: true,
  });
});

test("refused maintenance is an error with its steps for the charm, and the job for others", async () => {
  await using api = await runServer();
  api.operations.maintenanceError = "not safe";
  const enter = (agent: string, flags: object = { dry_run: false, check_only: false, ignore_check: false }) =>
    send(api, "PUT /1.0/ops/maintenance/n2", JSON.stringify({ status: "maintenance", ...flags }), agent);
  expect(await enter("python-requests/2.32.3")).toMatchObject({
    status: 400,
    body: {
      error: "maintenance operations failed: [(not safe)]",
      metadata: [{ action: expect.stringContaining("ok-to-stop"), error: "not safe" }],
    },
  });
  const job = { kind: "cluster.maintenance", done: false };
  expect((await enter("curl/8.5.0")).body.metadata).toMatchObject(job);
  expect((await enter("python-requests/2.32.3", { force: false })).body.metadata).toMatchObject(job);
});

test("a program that follows `operation` finds the job that it has waited for", async () => {
  await using api = await runServer();
  const { body } = await send(api, "POST /1.0/disks", '{"path":["/dev/sdb"]}');
  const followed = await send(api, `GET ${body.operation}/wait`);
  expect(followed.body.metadata).toMatchObject({ id: body.metadata.id, state: "success" });
});

test("a rejected dry run has status 200 only for MicroCeph's clients", async () => {
  await using api = await runServer();
  vi.spyOn(api.operations, "addDisks").mockRejectedValue(new MicrocephError("USAGE", "the sets overlap"));
  const add = (agent: string, dry_run: boolean) =>
    send(api, "POST /1.0/disks", JSON.stringify({ osd_match: "eq(@type,'sata')", dry_run }), agent);
  expect(await add("hurl/5.0.1", true)).toMatchObject({
    status: 200,
    body: { metadata: { validation_error: "the sets overlap" } },
  });
  expect([(await add("hurl/5.0.1", false)).status, (await add("curl/8.5.0", true)).status]).toEqual([
    400, 400,
  ]);
});

test.for([
  ["python-requests/2.32.3", "", { secrets: "true" }],
  ["python-requests/2.32.3", "?secrets=false", { secrets: "false" }],
  ["curl/8.5.0", "", {}],
] as const)(
  "the list of options has passwords only for MicroCeph's clients: %s%s",
  async ([agent, query, input]) => {
    await using api = await runServer();
    const config = vi.spyOn(api.operations, "config");
    await send(api, `GET /1.0/configs${query}`, undefined, agent);
    expect(config).toHaveBeenCalledWith(input, expect.anything());
  },
);

test("neither the web page nor a manager can list the options", () => {
  expect(["config" in pageCalls, managerRoutes.filter((route) => route.includes("/configs"))]).toEqual([
    false,
    [],
  ]);
});

describe("cluster sql", () => {
  const ask = async (query: string) => {
    await using api = await runServer();
    return await microceph(api.stateDir, ["cluster", "sql", query, "--format", "csv"]);
  };

  test("joins tables by the members' ids", async () => {
    const query =
      "select name from disks join core_cluster_members m on m.id = member_id where name = 'n2' limit 1;";
    expect(await ask(query)).toEqual({ code: 0, stdout: "n2\n", stderr: "" });
  });

  test.for([
    "core_token_records",
    "services",
    "config",
    "client_config",
    "remote",
    "host_tags",
    "rgw_frontends",
  ])("reads %s", async (table) => {
    expect((await ask(`SELECT count(*) FROM ${table}`)).stdout).toMatch(/^\d+\n$/);
  });

  test.for([
    ["DELETE FROM core_token_records WHERE name = 'n4';", "microceph cluster token remove"],
    ["select 1; delete from disks", "microceph disk remove"],
    ["with x as (select 1) delete from disks", "readonly"],
    ["select * from nosuch", "no such table"],
  ] as const)("refuses %s", async ([query, words]) => {
    const { code, stderr } = await ask(query);
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining(words)]);
  });
});

test.for([
  ["removed", 0, 1],
  ["member", 4, 0],
] as const)("cluster join resets a node only if it was removed: %s", async ([state, exit, resets]) => {
  await using api = await runServer();
  const refusal = new MicrocephError("ALREADY_INITIALIZED", "no", { data: { state } });
  vi.spyOn(api.operations, "joinByToken").mockRejectedValueOnce(refusal);
  const { code } = await microceph(api.stateDir, `cluster join ${"t".repeat(20)}`);
  const asked = api.operations.calls
    .filter(({ operation }) => operation === "reset")
    .map(({ input }) => input);
  expect([code, asked]).toEqual([exit, Array(resets).fill({ keep_disks: false })]);
});

test("client config reset keeps the values of single hosts unless --all-hosts is given", async () => {
  await using api = await runServer();
  api.operations.clientConfig = async () => [
    { key: "rbd_cache", value: "true", host: "*" },
    { key: "rbd_cache", value: "false", host: "n2" },
    { key: "rbd_cache_size", value: "512", host: "n3" },
  ];
  const reset = async (...options: string[]): Promise<unknown[]> => {
    const words = ["client", "config", "reset", "rbd_cache", "--yes-i-really-mean-it", ...options];
    await microceph(api.stateDir, words);
    const calls = api.operations.calls.splice(0);
    return calls.filter(({ operation }) => operation === "resetClientConfig").map(({ input }) => input);
  };
  expect(await reset()).toMatchObject([{ host: "*" }]);
  expect(await reset("--all-hosts")).toMatchObject([{ key: "rbd_cache", host: "n2" }, { host: "*" }]);
  expect(await reset("--all-hosts", "--target", "n2")).toEqual([]);
});

test("remote list --json reports an empty list in MicroCeph's words on standard error", async () => {
  await using api = await runServer();
  const list = () => microceph(api.stateDir, ["remote", "list", "--json"]);
  expect((await list()).stderr).toBe("");
  api.operations.remotes = async () => [];
  expect(await list()).toMatchObject({ code: 0, stdout: "[]\n", stderr: "no remotes configured\n" });
});
