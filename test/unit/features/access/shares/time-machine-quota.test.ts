import { afterEach, expect, it, vi } from "vitest";
import * as firstGateway from "#features/access/ingress/first-gateway.ts";
import * as checks from "#features/access/shares/checks.ts";
import { createShareRequest, setShareRequest } from "#features/access/shares/contract.ts";
import { feature } from "#features/access/shares/feature.ts";
import { newSettings } from "#features/access/shares/settings.ts";
import * as capacity from "#features/storage/capacity/capacity-watch.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import * as subvolumes from "#features/storage/share-volumes/subvolumes.ts";
import type { Call } from "#node/call.ts";
import { sampleShare, servicesWith } from "./samples.ts";

afterEach(() => void vi.restoreAllMocks());

const gib = 1024 ** 3;
const mac = { name: "mac", timeMachine: true };

/** A cluster in which each share holds 700 GiB. Starting a job returns the job's request. */
function clusterWith(shares: readonly Partial<Share>[], writableBytes: number | null = 1000 * gib): Call {
  const renewed = async () => ({ report: { space: { writableBytes } } });
  vi.spyOn(capacity, "memberWatchOf").mockReturnValue({ renewed } as never);
  vi.spyOn(subvolumes, "readSubvolume").mockResolvedValue({ path: "/", usedBytes: 700 * gib });
  vi.spyOn(checks, "allKeptFiles").mockResolvedValue([]);
  vi.spyOn(checks, "checkChange").mockResolvedValue();
  vi.spyOn(firstGateway, "checkVirtualIp").mockResolvedValue();
  vi.spyOn(checks, "checkCreation").mockImplementation(async (request) =>
    newSettings(request, { fs: "shares", users: [] }),
  );
  const services = servicesWith(...shares.map((one) => sampleShare(one)));
  const start = (_: unknown, request: unknown): unknown => request;
  const cluster = { document: { view: () => ({ services }) }, cephView: { health: null } };
  return { cluster, start, join: start } as unknown as Call;
}

const create = async (body: object, call: Call): Promise<unknown> =>
  feature.handlers.createShare(createShareRequest.parse({ name: "mac", time_machine: true, ...body }), call);

it.each([
  ["half of the free space", {}, [], 500 * gib],
  ["a quarter beside another such share", {}, [{ ...mac, name: "other" }], 250 * gib],
  ["its own quota", { quota_bytes: gib }, [], gib],
  ["no quota on request", { quota_bytes: null }, [], null],
  ["no quota if it exists without one", {}, [mac], null],
  ["no quota without Time Machine", { time_machine: false }, [], null],
])("gives a new share %s", async (_, body, shares, quotaBytes) => {
  expect(await create(body, clusterWith(shares))).toMatchObject({ quotaBytes });
});

it("creates no unlimited share while the free space is unknown", async () => {
  await expect(create({}, clusterWith([], null))).rejects.toMatchObject({ code: "NOT_READY" });
});

it.each([
  ["adds half of the free space to its files", {}, {}, 1200 * gib],
  ["keeps its quota", { quotaBytes: gib }, {}, undefined],
  ["sets no quota on request", {}, { quota_bytes: null }, null],
  ["changes nothing if it was on", { timeMachine: true }, {}, undefined],
])("turns Time Machine on for a share, and %s", async (_, share, body, quota) => {
  const request = { name: "photos", ...setShareRequest.parse({ time_machine: true, ...body }) };
  const started: unknown = await feature.handlers.setShare(request, clusterWith([share]));
  expect((started as { change: { quota_bytes?: number } }).change.quota_bytes).toBe(quota);
});
