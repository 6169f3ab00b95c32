import { afterEach, expect, it } from "vitest";
import { heartbeatProtocol, LinkFormats } from "#mesh/host/link-format.ts";
import type { MeshHost } from "#mesh/host/mesh-host.ts";
import { n2 } from "#test/support/adopted-member.ts";
import { connectAll, contactOf, isUp, MeshNodes } from "../support/mesh-nodes.ts";

const nodes = new MeshNodes();
afterEach(() => nodes.stop());

it("cuts only the older member at the switch, and keeps one that has not learned of the switch", async () => {
  const [switched, unaware] = (await nodes.start(2)) as [MeshHost, MeshHost];
  const [older] = (await nodes.start(1, { format: 3 })) as [MeshHost];
  await connectAll([switched, unaware, older]);
  expect(switched.isOutdated(older.self)).toBe(false);
  switched.requireFormat(4);
  expect(switched.connected()).toEqual([unaware.self]);
  expect([older, unaware].map(({ self }) => switched.isOutdated(self))).toEqual([true, false]);
});

it.each(["older", "newer"])(
  "never connects an older member if the %s one dials, until it is upgraded",
  async (dialer) => {
    const [newer] = (await nodes.start(1)) as [MeshHost];
    const [older] = (await nodes.start(1, { format: 3 })) as [MeshHost];
    const introduce = (mesh: MeshHost, other: MeshHost, dials: boolean): void =>
      mesh.setMembers(new Map([[other.self, { ...contactOf(other), ...(!dials && { port: null }) }]]));
    const changes: boolean[] = [];
    for (const mesh of [newer, older]) mesh.onConnection((_, up) => changes.push(up));
    newer.requireFormat(4);
    introduce(newer, older, dialer === "newer");
    introduce(older, newer, dialer === "older");
    await expect.poll(() => newer.isOutdated(older.self), { timeout: 20_000 }).toBe(true);
    await expect(older.openTunnel(newer.self, "etcd-peer")).rejects.toThrow("not connected");
    await older.stop();
    expect(changes).toEqual([]);

    const upgraded = await nodes.restart(older);
    introduce(upgraded, newer, true);
    await isUp(newer, upgraded.self);
    expect(newer.isOutdated(upgraded.self)).toBe(false);
  },
);

it("stops calling a member outdated once it no longer tries to connect", () => {
  let now = 0;
  const formats = new LinkFormats(4, () => now);
  formats.require(4);
  formats.accepts(n2, heartbeatProtocol);
  now = 60_000;
  expect(formats.isOutdated(n2)).toBe(true);
  now = 90_000;
  expect(formats.isOutdated(n2)).toBe(false);
});

it("does not blame the peer if this node lacks the format", () => {
  const formats = new LinkFormats(4, () => 0);
  formats.require(5);
  expect(formats.accepts(n2, formats.protocols[0] ?? "")).toBe(false);
  expect(formats.isOutdated(n2)).toBe(false);
});
