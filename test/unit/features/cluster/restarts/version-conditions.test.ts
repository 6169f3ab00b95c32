import { expect, it } from "vitest";
import {
  gatewayFaultConditions,
  tooOldConditions,
  versionConditions,
} from "#features/cluster/restarts/version-conditions.ts";

const now = Date.parse("2026-12-18T12:00:00Z");

it("names each installed version without fixes once, and who has it", () => {
  const members = [
    { name: "n2", ceph: "18.2.7", etcd: "3.5.16" },
    { name: "n1", ceph: "18.2.7", etcd: "3.5.2" },
    { name: "n3", ceph: "20.2.4", etcd: "" },
  ];
  expect(versionConditions(members, now).map(({ text }) => text)).toEqual([
    "Ceph 18.2.7 has not received fixes since 2026-03-20. Install a newer release. This affects n1, n2.",
    "etcd 3.5.2 might lose writes when it is killed. Install 3.5.3 or later. This affects n1.",
  ]);
  expect(versionConditions(members.slice(0, 1), now)).toMatchObject([
    { text: expect.stringMatching(/newer release\.$/) },
  ]);
  expect(versionConditions(members.slice(2), now)).toEqual([]);
});

it("reports Ceph 21 as untested", () => {
  expect(versionConditions([{ name: "n1", ceph: "21.2.0", etcd: "" }], now)).toMatchObject([
    { code: "VERSION_UNTESTED", severity: "info" },
  ]);
});

it("names the gateway hosts whose Ceph rejects presigned uploads", () => {
  const hosts = ["20.2.3", "20.2.4", "20.2.5"].map((ceph, at) => ({ name: `n${at}`, ceph, etcd: "" }));
  expect(gatewayFaultConditions(hosts)).toMatchObject([
    {
      code: "VERSION_FAULT",
      text: expect.stringMatching(/presigned.*20\.2\.5 fixes this\. This affects n1\.$/),
    },
  ]);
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
