import { expect, it } from "vitest";
import { narrowedCapabilities } from "#features/cluster/config/narrow-capabilities.ts";

const kind = {
  capabilities: { mon: "allow r", osd: "allow rw pool=a" },
  formerCapabilities: { mon: "allow rw", osd: "allow rwx", mgr: "allow rw" },
};
const all = ["mon", "osd", "mgr"];

it("narrows what an earlier version granted, and drops what is not needed at all", () => {
  expect(narrowedCapabilities(kind.formerCapabilities, kind, all)).toEqual(kind.capabilities);
});

it("keeps what the operator changed, added or removed", () => {
  const present = { osd: "allow rwx pool=b", mgr: "allow rw", mds: "allow r" };
  expect(narrowedCapabilities(present, kind, all)).toEqual({ osd: "allow rwx pool=b", mds: "allow r" });
});

it("keeps a service that is not to be examined", () => {
  expect(narrowedCapabilities(kind.formerCapabilities, kind, ["mgr"])).toEqual({
    mon: "allow rw",
    osd: "allow rwx",
  });
});
