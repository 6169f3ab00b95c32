import { describe, expect, it } from "vitest";
import { supportProblem } from "#version/program-support.ts";

describe("what speaks against an installed version", () => {
  it.each([
    [
      "ceph",
      "16.2.15",
      "2026-12-18",
      "Ceph 16.2.15 has not received fixes since 2024-03-04. Install a newer release.",
    ],
    ["ceph", "20.2.4", "2026-12-18", undefined],
    ["ceph", "20.2.4", "2027-06-01", undefined],
    ["ceph", "20.2.4", "2027-06-02", expect.stringContaining("since 2027-06-01")],
    ["ceph", "20.2.0", "2026-12-18", expect.stringContaining("read affinity")],
    ["ceph", "20.2.1", "2026-12-18", undefined],
    ["ceph", "19.2.7", "2026-11-30", undefined],
    ["ceph", "21.2.0", "2028-06-02", expect.stringContaining("since 2028-06-01")],
    ["ceph", "22.1.0", "2026-12-18", undefined],
    ["ceph", "", "2026-12-18", undefined],
    ["etcd", "3.4.23", "2026-12-18", expect.stringContaining("not received fixes since")],
    ["etcd", "3.5.30", "2026-12-18", undefined],
    [
      "etcd",
      "3.5.2",
      "2026-12-18",
      "etcd 3.5.2 might lose writes when it is killed. Install 3.5.3 or later.",
    ],
    ["etcd", "3.5.3", "2026-12-18", undefined],
    ["etcd", "3.5.5", "2026-12-18", expect.stringContaining("Install 3.5.6")],
  ] as const)("%s %s on %s", (program, version, today, problem) => {
    expect(supportProblem(program, version, today)).toEqual(problem);
  });
});
