import { expect, it } from "vitest";
import { mixedReleaseConditions } from "../../../../src/features/upgrade/mixed-releases.ts";

const textFor = (...versions: string[]) =>
  mixedReleaseConditions(versions.map((ceph, index) => ({ name: `n${index + 1}`, ceph, etcd: "" })))[0]?.text;

it("accepts different versions of one Ceph release, and members that have reported none", () => {
  expect(textFor("20.2.4", "20.2.5", "")).toBeUndefined();
});

it("names a member that joined with a newer release", () => {
  expect(textFor("18.2.7", "20.2.4", "18.2.7")).toMatch(/Ceph 18 on n1, n3; Ceph 20 on n2\. .*upgrade run$/);
});

it("says when the releases are too far apart", () => {
  expect(textFor("16.2.15", "20.2.4")).toContain("cannot work together");
});
