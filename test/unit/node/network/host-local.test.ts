import { expect, it } from "vitest";
import { accessKey } from "#control/ceph-node.ts";
import type { Json } from "#ids/json.ts";
import { foundingRequestKey } from "#node/member/genesis.ts";
import { isHostLocalNode } from "#node/network/host-local.ts";

const [local, lan] = ["127.0.0.0/8", "192.0.2.0/24"];

it.each([
  ["before Ceph exists", null, null, true],
  ["at boot", local, null, true],
  ["while its move can be reverted", lan, local, true],
  ["after its move", lan, lan, false],
  ["at boot after its move", lan, null, false],
  ["with a loopback subnet beside its LAN", `${lan},${local}`, null, false],
])("knows whether a node is host-local %s", (_, configured, decided, expected) => {
  const stored = new Map<string, Json>([[foundingRequestKey, { monIp: "127.0.0.1" }]]);
  if (configured !== null) stored.set(accessKey, { publicNetwork: configured });
  const store = { get: <T extends Json>(key: string) => stored.get(key) as T | undefined };
  expect(isHostLocalNode(store, decided === null ? null : { publicNetwork: () => decided })).toBe(expected);
});
