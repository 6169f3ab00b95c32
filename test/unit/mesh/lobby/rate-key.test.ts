import { describe, expect, it } from "vitest";
import { rateKey } from "#mesh/lobby/rate-key.ts";

describe("rate key", () => {
  it.each([
    ["10.0.0.1", "10.0.0.1"],
    ["fe80::1%eth0", "fe80::1"],
    ["fd00::2", "fd00::/64"],
    ["2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64"],
    ["2001:db8::5:6", "2001:db8::/64"],
    ["::1", "::/64"],
  ])("of %s is %s", (address, key) => expect(rateKey(address)).toBe(key));
});
