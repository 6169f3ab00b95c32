// test/long/chosen-cluster.test.ts has the cases with real disks.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ApiClient } from "#api/client.ts";
import type { RequestContext } from "#api/handlers.ts";
import { foreignDataGuards } from "#features/lifecycle/members/foreign-data.ts";
import type { Call } from "#node/call.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { runServer } from "../../../api/running-server.ts";

const disk = "/mnt/microceph/0a1b2c3d-0000-4000-8000-000000000001";

async function outcome(
  route: string,
  input: object,
  isRemote = true,
  isClusterChosen = false,
): Promise<string> {
  const cluster = partialMember({
    self: "me",
    options: { cluster: { id: "ID" } },
    journal: { members: () => new Map([["me", { name: "n4", handle: "n4" }]]) },
    document: { view: () => ({ services: {}, nodes: {}, labels: {} }) },
  });
  const call = { cluster, isRemote, daemon: { membership: { isClusterChosen } } } as Call;
  const guards = foreignDataGuards as Record<string, (input: object, call: Call) => unknown>;
  return Promise.try(() => guards[route]?.(input, call)).then(() => "allowed", String);
}

it.each([
  ["importShare", { from: "/dev/sdb" }],
  ["importShare", { from: "/home" }],
  ["restoreRepository", { url: "/srv/backups" }],
  ["addBackupTarget", { url: `/mnt/../${disk}` }],
  ["join", {}],
  ["joinByToken", {}],
])("refuses %s %j only from elsewhere, and only until the cluster is chosen", async (route, input) => {
  expect(await outcome(route, input)).toContain("run `microceph mesh join ID` on n4 itself");
  expect(await outcome(route, input, false)).toBe("allowed");
  expect(await outcome(route, input, true, true)).toBe("allowed");
});

it.each([
  ["importShare", { from: "smb://nas/files" }],
  ["restoreRepository", { url: "sftp:me@nas:/backups" }],
  ["addDisks", { path: ["loop,1G,1"] }],
])("allows %s %j, which uses nothing that the machine held", async (route, input) => {
  expect(await outcome(route, input)).toBe("allowed");
});

it("counts members, the web page and Ceph's manager as elsewhere", async () => {
  const directory = mkdtempSync(join(tmpdir(), "mc-remote-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "manager.socket");
  const restricted = { path, group: userInfo().username, routes: ["PUT /1.0/settings/{key}"] };
  await using api = await runServer({ restricted });
  const seen: unknown[] = [];
  api.operations.setSetting = async (setting, context?: RequestContext) => {
    seen.push(context?.isRemote);
    return setting;
  };
  const setting = { key: "a", value: "b" };
  await api.client.setSetting(setting);
  await api.server.inject({ method: "PUT", path: "/1.0/settings/a", body: { value: "b" } });
  await new ApiClient({ socketPath: api.socketPath, isRemote: true }).setSetting(setting);
  await new ApiClient({ socketPath: path }).setSetting(setting);
  expect(seen).toEqual([false, true, true, true]);
});
