import { expect, it } from "vitest";
import { bindOsd, confirmOsd } from "#features/storage/disks/bound-osd.ts";
import { osdId } from "#ids/ids.ts";
import { partialMember } from "#test/support/partial-member.ts";

const cluster = partialMember({
  journal: { entries: () => [], members: () => new Map([["n1", { name: "n1", handle: "n1" }]]) },
  document: { view: () => ({ nodes: { n1: { osds: [{ osd: 3, uuid: "old", path: "" }] } } }) },
});
const confirm =
  (osd: number, uuid: string, destroyed = false) =>
  (): void =>
    confirmOsd({ id: osdId(osd), uuid, destroyed, up: true, in: true }, bindOsd(cluster, osd).uuids);

it("a job does not act on the OSD that has replaced the requested one", () => {
  expect(confirm(3, "new")).toThrow("osd.3 was kept");
});

it("a job acts on the requested OSD, on a destroyed OSD, and on an OSD that no member has", () => {
  expect(confirm(3, "old")).not.toThrow();
  expect(confirm(3, "none", true)).not.toThrow();
  expect(confirm(4, "foreign")).not.toThrow();
});
