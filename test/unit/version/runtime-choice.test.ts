import { describe, expect, it } from "vitest";
import { chooseRuntime } from "#version/runtime-choice.ts";

const installed = { runtime: "/opt/microceph/20-bbbbbbb", ceph: "20.2.10", etcd: "3.5.30" };
const earlier = "/opt/microceph/20-aaaaaaa";

describe("the choice of a Ceph runtime", () => {
  it("takes the installed runtime on a node that belongs to no cluster", () => {
    expect(chooseRuntime({ installed, previous: null, etcdData: null })).toEqual({
      active: installed,
      pending: null,
      refusal: null,
    });
  });

  it.each([
    ["the same runtime", installed.runtime, "20.2.10", true, "installed"],
    ["a rebuild of the same version", earlier, "20.2.10", true, "installed"],
    ["an earlier version of the same release", earlier, "20.2.4", true, "installed"],
    ["the distribution's Ceph 18", "/usr", "18.2.7", true, "pending"],
    ["the distribution's Ceph 16", "/usr", "16.2.15", true, "refused"],
    ["a Ceph 18 that was uninstalled", "/usr", "18.2.7", false, "installed"],
    ["a Ceph that does not report its version", "/usr", "", true, "pending"],
    ["a later version of the same release", earlier, "20.2.11", true, "previous"],
    ["a later release", earlier, "21.2.0", true, "refused"],
  ])("on a member that used %s", (_, runtime, ceph, exists, outcome) => {
    const etcd = "3.5.16";
    expect(chooseRuntime({ installed, previous: { runtime, ceph, etcd, exists }, etcdData: etcd })).toEqual({
      active: outcome === "installed" ? installed : { runtime, ceph, etcd },
      pending: outcome === "pending" ? installed : null,
      refusal: outcome === "refused" ? expect.objectContaining({ program: "Ceph" }) : null,
    });
  });

  it.each(["16.2.15", "21.2.0"])("finds none if the member's Ceph %s was uninstalled", (ceph) => {
    const previous = { runtime: earlier, ceph, etcd: "", exists: false };
    expect(chooseRuntime({ installed, previous, etcdData: null }).active).toBeNull();
  });

  it.each([
    ["3.5.30", "3.5.30", "3.6.1", "pending"],
    ["3.5.30", "3.5.30", "3.7.0", "refused"],
    ["", "3.5.30", "3.7.0", "refused"],
    ["3.6.1", "3.6.1", "3.5.30", "refused"],
    ["3.5.16", "3.5.30", "3.6.1", "restart"],
    ["3.5.30", "3.7.0", "3.6.11", "installed"],
    ["3.5.30", "3.7.0", "3.5.30", "installed"],
    ["3.5.30", "3.7.0", "3.7.1", "stranded"],
    [null, "3.5.30", "3.7.0", "refused"],
    [null, "3.6.1", "3.5.30", "refused"],
    [null, "3.5.30", "3.6.1", "pending"],
    ["3.5.30", "3.5.30", "3.5.31", "installed"],
  ])("with data of etcd %s, etcd %s active and etcd %s installed: %s", (etcdData, before, etcd, outcome) => {
    const previous = { runtime: earlier, ceph: installed.ceph, etcd: before, exists: true };
    const { active, pending, refusal } = chooseRuntime({
      installed: { ...installed, etcd },
      previous,
      etcdData,
    });
    expect(active?.etcd).toBe(outcome === "installed" ? etcd : before);
    expect(pending !== null).toBe(outcome === "pending");
    expect(refusal && [refusal.needsOnlyRestart, refusal.isStranded]).toEqual(
      ["installed", "pending"].includes(outcome) ? null : [outcome === "restart", outcome === "stranded"],
    );
  });
});
