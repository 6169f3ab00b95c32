import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { defaultRouteInterfaces, preferredInterface, readRoutes } from "#node/network/kernel-routes.ts";

const zero = "0".repeat(32);
const six = (destination: string, prefix: string, metric: string, name: string): string =>
  `${destination} ${prefix} ${zero} 00 ${zero} ${metric} 00000001 00000000 00000001 ${name}\n`;

it("prefers the interface with the lowest metric, in IPv4 and in IPv6", () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "routes-"));
  writeFileSync(
    join(directory.path, "route"),
    `Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
wlan0 00000000 0107A8C0 0003 0 0 600 00000000 0 0 0
wlan0 0007A8C0 00000000 0001 0 0 600 00FFFFFF 0 0 0
eth0 0007A8C0 00000000 0001 0 0 100 00FFFFFF 0 0 0\n`,
  );
  const prefix = "fd10".padEnd(32, "0");
  writeFileSync(
    join(directory.path, "ipv6_route"),
    six(prefix, "40", "00000100", "wlan0") +
      six(prefix, "40", "000000ff", "eth0") +
      six(zero, "00", "ffffffff", "lo"),
  );
  const routes = readRoutes(directory.path);
  expect(preferredInterface(routes, "192.168.7.20/24")).toBe("eth0");
  expect(preferredInterface(routes, "fd10::20/64")).toBe("eth0");
  expect(preferredInterface(routes, "10.0.0.1/32")).toBeUndefined();
  expect([...defaultRouteInterfaces(routes)]).toEqual(["wlan0"]);
  expect(defaultRouteInterfaces(routes.filter(({ subnet }) => subnet.includes(":"))).size).toBe(0);
});
