import { beforeEach, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { BlocklistWatch } from "#features/lifecycle/recovery/blocklisted.ts";

let now: number;
let listed: string[];
let restarted: string[];
let watch: BlocklistWatch;

const session = (entity: string, host: string, nonce: number): object => ({
  entity_name: entity,
  addrs: { addrvec: [{ type: "any", addr: `${host}:0`, nonce }] },
});
let failing: string;
const ceph = {
  run: async ([command]: readonly string[]) =>
    command === "osd"
      ? { blocklist: Object.fromEntries(listed.map((entry) => [entry, "2030-01-01T00:00:00.000000+0000"])) }
      : [
          session("client.nfs.share.0", "192.0.2.1", 11),
          session("client.nfs.share.0", "192.0.2.2", 12),
          session("client.rbd-mirror.n1", "[2001:db8::1]", 13),
          session("client.laptop", "192.0.2.1", 14),
        ],
} as unknown as CephCommands;

const check = (): Promise<boolean> => watch.check(ceph, ["n1"], new AbortController().signal);

beforeEach(() => {
  [now, listed, restarted, failing] = [0, [], [], ""];
  watch = new BlocklistWatch({
    needsRestart: (type) => type === "nfs" || type === "rgw",
    services: async () => [
      { type: "nfs", entity: "client.nfs.share.0" },
      { type: "rbd-mirror", entity: "client.rbd-mirror.n1" },
    ],
    hasAddress: (address) => ["192.0.2.1", "2001:db8::1"].includes(address),
    restart: async (service) => {
      restarted.push(service);
      if (service === failing) throw new Error("does not start");
    },
    now: () => now,
  });
});

it("restarts a blocklisted gateway once, although a monitor may still list its former session", async () => {
  listed = ["192.0.2.1:0/11"];
  await check();
  expect([await check(), restarted]).toEqual([true, ["nfs"]]);
});

it("gives a mirror daemon time to recover by itself", async () => {
  listed = ["[2001:db8::1]:0/13"];
  expect([await check(), restarted]).toEqual([false, []]);
  now += 45_000;
  await check();
  expect(restarted).toEqual(["rbd-mirror"]);
});

it("restarts the other daemons although one restart fails", async () => {
  listed = ["[2001:db8::1]:0/13"];
  await check();
  now += 45_000;
  listed.push("192.0.2.1:0/11");
  failing = "nfs";
  await expect(check()).rejects.toThrow("does not start");
  expect(restarted).toEqual(["nfs", "rbd-mirror"]);
});

it.each([
  ["an earlier process", "192.0.2.1:0/10"],
  ["the former gateway on another host", "192.0.2.2:0/12"],
  ["a user's client", "192.0.2.1:0/14"],
])("restarts nothing for %s, and stops asking the monitors", async (_, entry) => {
  listed = [entry];
  await check();
  now += 15_000;
  await check();
  now += 30_000;
  expect([await check(), restarted]).toEqual([true, []]);
});
