import { expect, it } from "vitest";
import { tooOldConditions, versionConditions } from "../../../../src/features/upgrade/version-conditions.ts";

const now = Date.parse("2026-12-18T12:00:00Z");

it("names each installed version without fixes once, and who has it", () => {
  const members = [
    { name: "n2", ceph: "18.2.7", etcd: "3.5.16" },
    { name: "n1", ceph: "18.2.7", etcd: "3.5.2" },
    { name: "n3", ceph: "20.2.4", etcd: "" },
  ];
  expect(versionConditions(members, now).map(({ text }) => text)).toEqual([
    "Ceph 18.2.7 has had no fixes since 2026-03-20: install a newer release (on n1, n2)",
    "etcd 3.5.2 may lose writes when it is killed: install 3.5.3 or later (on n1)",
  ]);
  expect(versionConditions(members.slice(0, 1), now)).toMatchObject([{ text: /newer release$/ }]);
  expect(versionConditions(members.slice(2), now)).toEqual([]);
});

it("warns of members whose Ceph cannot read keys of the newer kind", () => {
  const members = ["18.2.7", "19.2.6", "20.2.3", "20.2.4", ""].map((ceph, at) => ({
    name: `n${at}`,
    ceph,
    etcd: "",
  }));
  expect(tooOldConditions(members).map(({ code, text }) => `${code} ${text.split(",")[0]}`)).toEqual([
    "CEPH_TOO_OLD n0 has Ceph 18.2.7",
    "CEPH_TOO_OLD n2 has Ceph 20.2.3",
  ]);
});
