import { expect, it } from "vitest";
import { checkReleaseFits, mixedReleaseConditions } from "#features/lifecycle/upgrade/mixed-releases.ts";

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

it("refuses a disk only on a member that is more than two releases from a monitor", () => {
  const adding = (ceph: string, monitor: string) => () =>
    checkReleaseFits({ name: "n4", ceph, etcd: "" }, [{ name: "n1", ceph: monitor, etcd: "" }]);
  expect(adding("20.2.4", "16.2.15")).toThrow("n4 has Ceph 20, but the monitor on n1 has Ceph 16");
  expect(adding("16.2.15", "20.2.4")).toThrow("cannot work together");
  expect(adding("20.2.4", "18.2.7")).not.toThrow();
  expect(adding("20.2.4", "")).not.toThrow();
});
