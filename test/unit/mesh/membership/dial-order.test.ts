import { expect, it } from "vitest";
import { dialOrder } from "#mesh/membership/dial-order.ts";

it("dials the address in the common subnet first, and one that both hosts have last", () => {
  const own = ["192.168.1.5/24", "10.0.0.1/32", "fd00::5/64"].map((cidr) => ({
    name: "eth0",
    cidr,
    address: cidr.replace(/\/.*/, ""),
    defaultRoute: true,
  }));
  const order = ["192.168.1.6", "10.1.0.1", "10.1.0.2", "fd00::6", "fe80::6%eth0", "10.0.0.1"];
  expect(dialOrder(order.toReversed(), own)).toEqual(order);
});
