import { expect, it } from "vitest";
import type { PublishedAddress } from "#ceph/command/published-addresses.ts";
import { vanishedAddresses } from "#features/cluster/networks/vanished-addresses.ts";

const networks = { publicNetwork: "10.0.0.0/24", clusterNetwork: "10.5.0.0/24" };

function reported(published: readonly PublishedAddress[], addresses: readonly string[]): string[] {
  const host = { member: { id: "peer", name: "attic" }, handle: "n1", addresses, osds: [3] };
  return vanishedAddresses(published, [host], networks).map(({ text }) => text);
}

it.each<[PublishedAddress, string]>([
  [{ type: "mon", id: "n1", address: "10.0.0.1:3300" }, "microceph explain mon"],
  [{ type: "mgr", id: "n1", address: "10.0.0.1:6800" }, "microceph restart mgr --target attic"],
  [{ type: "mds", id: "n1", address: "10.0.0.1:6802" }, "microceph restart mds --target attic"],
  [{ type: "osd", id: "3", address: "10.0.0.1:6804" }, "microceph disk restart 3"],
  [{ type: "osd", id: "3", address: "10.5.0.1:6804" }, "microceph disk restart 3"],
])("reports %j once, and only after its host has replaced the address", (daemon, command) => {
  expect(reported([daemon], ["10.0.0.9", "10.0.0.1", "10.5.0.1"])).toEqual([]);
  expect(reported([daemon, daemon], ["10.0.0.9", "10.5.0.9"])).toEqual([expect.stringContaining(command)]);
});

it("advises no restart if the host has no address at which the daemon could start", () => {
  expect(reported([{ type: "osd", id: "3", address: "10.5.0.1:6804" }], ["10.0.0.1"])).toEqual([]);
  expect(reported([{ type: "mgr", id: "n1", address: "10.0.0.1:6800" }], ["10.5.0.1"])).toEqual([]);
});

it("ignores the daemons of hosts that are offline or are not members", () => {
  expect(reported([{ type: "mgr", id: "n2", address: "10.0.0.2:6800" }], ["10.0.0.1"])).toEqual([]);
});
