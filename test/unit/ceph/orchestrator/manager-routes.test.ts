import { globSync, readFileSync } from "node:fs";
import { mkdtemp, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { managerRoutes } from "#ceph/orchestrator/manager-routes.ts";
import { type RunningServer, raw, runServer } from "../../api/running-server.ts";

const python = globSync(join(import.meta.dirname, "../../../../src/ceph/orchestrator/*.py"))
  .map((path) => readFileSync(path, "utf8"))
  .join("\n");
const placedKinds = /^placed_kinds = \((.*)\)$/m.exec(python)?.[1]?.match(/[a-z-]+/g) ?? [];

/** The requests of the calls whose method or path is not a literal, by the call's first two arguments. */
const computed: Readonly<Record<string, readonly string[]>> = {
  "method path": [],
  "GET wait": ["GET /1.0/jobs/{id}/wait"],
  "GET _service": ["GET /1.0/services/nfs"],
  "GET _exports": ["GET /1.0/nfs/exports"],
  "method _exports": ["POST /1.0/nfs/exports", "DELETE /1.0/nfs/exports"],
  "method /1.0/disks/{osd}{verb}": ["POST /1.0/disks/{osd}/vacate", "DELETE /1.0/disks/{osd}"],
  "PUT path": ["mon", "mgr", "mds"].map((type) => `PUT /1.0/services/${type}`),
  "POST path": [
    ...["restart", "rekey", "start", "stop"].map((action) => `POST /1.0/disks/{osd}/${action}`),
    ...["restart", "rekey"].flatMap((action) => [
      `POST /1.0/services/mgr/${action}`,
      `POST /1.0/services/rgw/${action}`,
    ]),
  ],
};

/** Every request that the module's source makes, with example values for the parameters. */
function moduleRequests(): string[] {
  const argument = String.raw`(f?"[^"]*"|f?'[^']*'|\w+)`;
  const call = new RegExp(
    String.raw`(?:\.ask\(|\.begin\(|\b_ask\(self\.mgr, )\s*${argument},\s*${argument}`,
    "g",
  );
  const calls = [...python.matchAll(call)].map((match) =>
    match
      .slice(1)
      .map((text) => text.replace(/^f?["']|["']$/g, ""))
      .join(" "),
  );
  expect(calls).toHaveLength(python.match(/\.ask\(|\.begin\(|(?<!def )\b_ask\(/g)?.length ?? 0);
  const requests = calls
    .flatMap((text) => computed[text] ?? [text])
    .flatMap((text) => placedKinds.map((kind) => text.replace("{kind}", kind).replace(/\{.*?\}/g, "1")));
  for (const request of requests) expect(request, "add this call to `computed`").toMatch(/^[A-Z]+ \/1\.0/);
  return [...new Set(requests)];
}

let directory = "";
let open: RunningServer;
let closed: RunningServer;

async function send(socket: string, request: string): ReturnType<typeof raw> {
  const [method = "", path = ""] = request.split(" ");
  return raw(join(directory, socket), method, path);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mc-routes-"));
  const restricted = (name: string, routes: readonly string[]) => ({
    restricted: { path: join(directory, name), group: "no-such-group", routes },
  });
  open = await runServer(restricted("manager", managerRoutes));
  closed = await runServer(restricted("nothing", []));
});
afterAll(async () => {
  await open[Symbol.asyncDispose]();
  await closed[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

it("allows exactly the routes that the module calls", async () => {
  // A socket that allows nothing names the route that the real router chose for each request.
  const used = new Set<string>();
  for (const request of moduleRequests()) {
    used.add((await send("nothing", request)).body.error.replace(/ is not allowed.*/, ""));
  }
  expect([...used].sort()).toEqual(managerRoutes.toSorted());
});

it("answers an allowed route, on a socket that other users cannot open", async () => {
  expect((await send("manager", "GET /1.0")).status).toBe(200);
  expect((await stat(join(directory, "manager"))).mode & 0o777).toBe(0o660);
});

it.each([
  "POST /1.0/cluster/backup",
  "POST /1.0/cluster/backup?target=n2",
  "POST /1.0/tokens",
  "GET /1.0/events",
  "GET /1.0/openapi.json",
  "GET /core/control/tokens",
  "PUT /1.0/services/dashboard",
  "GET /1.0/no-such-route",
])("refuses %s", async (request) => {
  const { status, body } = await send("manager", request);
  expect([status, body.metadata.code]).toEqual([403, "PERMISSION_DENIED"]);
});

it("does not restrict the control socket", async () => {
  expect((await raw(closed.socketPath, "GET", "/1.0")).status).toBe(200);
});
