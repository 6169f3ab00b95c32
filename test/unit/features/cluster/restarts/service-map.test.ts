import { expect, it } from "vitest";
import { serviceVersions } from "#features/cluster/restarts/daemon-versions.ts";

const run = (start_epoch: number, id: string, ceph_version: string) => ({
  start_epoch,
  metadata: { id, ceph_version },
});

it("names each daemon once, with the version of its latest run", () => {
  const daemons = {
    summary: "",
    4100: run(9, "rgw.n2", "20"),
    4200: run(3, "n2", "18"),
    4300: run(4, "n1", "18"),
  };
  expect(serviceVersions({ services: { rgw: { daemons } } }, "rgw")).toEqual([
    { name: "n2", ceph_version: "20" },
    { name: "n1", ceph_version: "18" },
  ]);
});

it("knows of none where Ceph has no such service", () => {
  expect(serviceVersions({}, "rgw")).toEqual([]);
});
