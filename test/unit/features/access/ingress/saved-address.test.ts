import { expect, it } from "vitest";
import { savedVirtualIp } from "#features/access/ingress/feature.ts";

const withVirtualIp = (vip: string) => ({ ingress: { vip, prefix: 24, port: 80, count: 2, targets: [] } });

it("names the virtual IP of a lost cluster, with the command that sets it", () => {
  expect(savedVirtualIp(withVirtualIp("192.0.2.10"), {})).toEqual([
    {
      source: "virtual-ip",
      skipped: expect.stringContaining("`microceph enable ingress --vip 192.0.2.10/24`"),
    },
  ]);
});

it("says nothing if the lost cluster had no virtual IP, or the new cluster has one", () => {
  expect(savedVirtualIp({}, {})).toEqual([]);
  expect(savedVirtualIp(withVirtualIp("192.0.2.10"), withVirtualIp("192.0.2.11"))).toEqual([]);
});
