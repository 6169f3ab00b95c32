import { describe, expect, it } from "vitest";
import { chooseRuntime } from "../../../src/version/runtime-choice.ts";

const installed = { runtime: "/opt/microceph/20-bbbbbbb", ceph: "20.2.10", etcd: "3.5.30" };
const earlier = "/opt/microceph/20-aaaaaaa";

describe("the choice of a Ceph runtime", () => {
  it("takes the installed runtime on a node that belongs to no cluster", () => {
    expect(chooseRuntime({ installed, previous: null })).toEqual({ active: installed, pending: null });
  });

  it.each([
    ["the same runtime", installed.runtime, "20.2.10", true, "installed"],
    ["a rebuild of the same version", earlier, "20.2.10", true, "installed"],
    ["an earlier version of the same release", earlier, "20.2.4", true, "installed"],
    ["the distribution's Ceph 18", "/usr", "18.2.7", true, "pending"],
    ["the distribution's Ceph 16", "/usr", "16.2.15", true, "pending"],
    ["a Ceph 18 that was uninstalled", "/usr", "18.2.7", false, "installed"],
    ["a Ceph that does not report its version", "/usr", "", true, "pending"],
    ["a later version of the same release", earlier, "20.2.11", true, "previous"],
    ["a later release", earlier, "21.2.0", true, "previous"],
  ])("on a member that used %s", (_, runtime, ceph, exists, outcome) => {
    expect(chooseRuntime({ installed, previous: { runtime, ceph, exists } })).toEqual({
      active: outcome === "installed" ? installed : { runtime, ceph },
      pending: outcome === "pending" ? installed : null,
    });
  });

  it.each(["16.2.15", "21.2.0"])("finds none if the member's Ceph %s was uninstalled", (ceph) => {
    expect(chooseRuntime({ installed, previous: { runtime: earlier, ceph, exists: false } })).toBeNull();
  });

  it("does not go back to an earlier minor version of etcd", () => {
    const activeAfter = (etcd: string) =>
      chooseRuntime({ installed, previous: { runtime: earlier, ceph: "20.2.10", etcd, exists: true } })
        ?.active.runtime;
    expect([activeAfter("3.6.1"), activeAfter("3.5.31")]).toEqual([earlier, installed.runtime]);
  });
});
