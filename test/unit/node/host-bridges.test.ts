import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { isHostOnlyBridge } from "#node/network/host-bridges.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "interfaces-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** An interface as /sys/class/net has it. */
function face(name: string, entries: readonly string[] = [], uevent = ""): void {
  for (const entry of ["", ...entries]) mkdirSync(join(folder, name, entry), { recursive: true });
  writeFileSync(join(folder, name, "uevent"), `INTERFACE=${name}\n${uevent}`);
}

function bridge(name: string, ports: readonly string[]): void {
  face(name, ["bridge", "brif", ...ports.map((port) => `brif/${port}`)], "DEVTYPE=bridge\n");
}

it("is a bridge without ports, or with those of containers and virtual machines only", () => {
  face("veth1");
  face("vnet0");
  bridge("docker0", []);
  bridge("virbr0", ["veth1", "vnet0"]);
  expect(["docker0", "virbr0"].map((name) => isHostOnlyBridge(name, folder))).toEqual([true, true]);
});

it.each<[string, string[], string]>([
  ["a network card", ["device"], ""],
  ["a VLAN of one", ["lower_eth0"], "DEVTYPE=vlan\n"],
  ["a tunnel between hosts", [], "DEVTYPE=vxlan\n"],
])("is no bridge with %s among its ports", (_what, entries, uevent) => {
  face("port", entries, uevent);
  face("veth1");
  bridge("vmbr0", ["veth1", "port"]);
  expect(isHostOnlyBridge("vmbr0", folder)).toBe(false);
});

it("is nothing that is no bridge, or not there", () => {
  face("eth0", ["device"]);
  expect(["eth0", "gone0"].map((name) => isHostOnlyBridge(name, folder))).toEqual([false, false]);
});
