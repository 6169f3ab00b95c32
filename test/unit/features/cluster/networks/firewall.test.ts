import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { virtualIpConflicts } from "#features/cluster/networks/conditions.ts";
import { portTable } from "#test/lab/support/port-table.ts";

const packaged = (name: string): string =>
  readFileSync(new URL(`../../../../../packaging/deb/${name}`, import.meta.url), "utf8");

/** Every single port of these ports and ranges, such as `3300/tcp`. */
function expand(protocol: string, ranges: readonly string[]): string[] {
  return ranges.flatMap((range) => {
    const [first = 0, last = first] = range.split(/[-:]/).map(Number);
    return Array.from({ length: last - first + 1 }, (_, offset) => `${first + offset}/${protocol}`);
  });
}

const documented = new Set(portTable().flatMap(({ protocol, ports }) => expand(protocol, ports)));

it("the ufw profiles open the ports of the manual's table, and no others", () => {
  const lists = [...packaged("ufw.profile").matchAll(/[=|]([\d,:]+)\/(tcp|udp)/g)];
  const opened = lists.flatMap(([, ports = "", protocol = ""]) => expand(protocol, ports.split(",")));
  expect(new Set(opened)).toEqual(documented);
});

it("the firewalld services open the ports of the manual's table and VRRP, and no others", () => {
  const services = ["mesh", "gateways", "smb"].map((name) => packaged(`firewalld-${name}.xml`)).join("");
  const ports = [...services.matchAll(/<port protocol="(\w+)" port="([\d-]+)"/g)];
  expect(new Set(ports.flatMap(([, protocol = "", range = ""]) => expand(protocol, [range])))).toEqual(
    documented,
  );
  expect(services).toContain('<protocol value="vrrp"/>');
  expect(portTable()).toContainEqual({ protocol: "112", ports: [] });
});

it("a virtual IP on two members is a conflict only after the time that a failover takes to be published", () => {
  const holder = (name: string, address: string, since: number) => ({
    name,
    virtualIps: [{ address, since: new Date(since).toISOString() }],
  });
  const members = [
    holder("n2", "10.0.0.9", 0),
    holder("n1", "10.0.0.9", 60_000),
    holder("n3", "10.0.0.8", 0),
  ];
  expect(virtualIpConflicts(members, 79_999)).toEqual([]);
  expect(virtualIpConflicts(members, 80_000)).toMatchObject([
    { code: "VIRTUAL_IP_CONFLICT", text: expect.stringContaining("n1 and n2 hold the virtual IP 10.0.0.9") },
  ]);
});
