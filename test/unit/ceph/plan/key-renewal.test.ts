import { describe, expect, it } from "vitest";
import { type KeyFacts, type KeyStep, newerKind, nextKeyStep, olderKind } from "#ceph/plan/key-renewal.ts";

/** Monitors and daemons as Ceph leaves them after an upgrade; `refused`: who could prove who it is no more. */
class Cluster {
  ciphers = { allowed: [olderKind, newerKind], preferred: olderKind, service: olderKind };
  readonly kinds = new Map<string, string>();
  /** By whom a key is known to its holder; without the step that tells it, a holder is locked out. */
  readonly refused: string[] = [];
  tickets = olderKind;
  away: readonly string[] = [];
  kept: readonly string[] = [];
  keepTickets = false;
  readonly steps: string[] = [];

  constructor(clients: readonly string[]) {
    const own = ["client.admin", "client.bootstrap-osd", "mgr.n1", "osd.0", "osd.1", "client.rgw.n1"];
    for (const entity of [...own, ...clients]) this.kinds.set(entity, olderKind);
  }

  facts(shutOut: boolean): KeyFacts {
    const daemons = ["mgr.n1", "osd.0", "osd.1", "client.rgw.n1"];
    return {
      ciphers: { ...this.ciphers },
      older: [...this.kinds].flatMap(([entity, kind]) => (kind === olderKind ? [entity] : [])),
      daemons: daemons.map((entity) => ({ entity, reachable: !this.away.includes(entity) })),
      olderTickets: this.tickets === olderKind,
      shutOut,
      kept: this.kept,
      keepTickets: this.keepTickets,
    };
  }

  carryOut(step: KeyStep): void {
    switch (step.act) {
      case "set":
        if (step.name === "auth_preferred_cipher") this.ciphers.preferred = step.value;
        if (step.name === "auth_service_cipher") this.ciphers.service = step.value;
        if (step.name === "auth_allowed_ciphers") this.ciphers.allowed = step.value.split(",");
        break;
      case "daemon":
        this.kinds.set(step.entity, this.ciphers.preferred);
        break;
      case "entity":
        this.kinds.set(step.entity, this.ciphers.preferred);
        if (!step.entity.startsWith("client.bootstrap-")) this.refused.push(step.entity);
        break;
      case "tickets":
        this.tickets = this.ciphers.service;
        break;
      case "own":
        this.kinds.set("client.admin", this.ciphers.preferred);
        break;
      case "stop":
        break;
    }
    for (const [entity, kind] of this.kinds) {
      if (!this.ciphers.allowed.includes(kind)) this.refused.push(entity);
    }
  }

  /** @returns where it stops */
  run(shutOut = false): KeyStep {
    for (let count = 0; count < 30; count += 1) {
      const step = nextKeyStep(this.facts(shutOut));
      if (step.act === "stop") return step;
      this.steps.push(
        "entity" in step ? `${step.act} ${step.entity}` : "name" in step ? step.name : step.act,
      );
      this.carryOut(step);
    }
    throw new Error(`no end: ${this.steps.join(", ")}`);
  }
}

describe("keys of the newer kind for everybody", () => {
  it("come in the order that locks nobody out", () => {
    const cluster = new Cluster([]);
    expect(cluster.run()).toEqual({ act: "stop", away: [], clients: [] });
    expect(cluster.steps).toEqual([
      ...["auth_preferred_cipher", "daemon mgr.n1", "daemon osd.0", "daemon osd.1", "daemon client.rgw.n1"],
      ...["auth_service_cipher", "entity client.bootstrap-osd", "own", "tickets", "auth_allowed_ciphers"],
    ]);
    expect(cluster.ciphers.allowed).toEqual([newerKind]);
    expect(cluster.refused).toEqual([]);
  });

  it("leave clients outside alone, for whom older keys stay allowed, until they are to be shut out", () => {
    const cluster = new Cluster(["client.laptop", "client.remote-b"]);
    expect(cluster.run()).toEqual({ act: "stop", away: [], clients: ["client.laptop", "client.remote-b"] });
    expect(cluster.ciphers.allowed).toContain(olderKind);
    expect(cluster.refused).toEqual([]);
    // Those that run hold tickets, too.
    expect(cluster.tickets).toBe(olderKind);
    expect(cluster.run(true)).toEqual({ act: "stop", away: [], clients: [] });
    expect(cluster.refused).toEqual(["client.laptop", "client.remote-b"]);
    expect([cluster.ciphers.allowed, cluster.tickets]).toEqual([[newerKind], newerKind]);
  });

  it("do not replace client.admin while it is in use, and keep the older type and tickets for it", () => {
    const cluster = new Cluster([]);
    cluster.kept = ["client.admin"];
    expect(cluster.run(true)).toEqual({ act: "stop", away: [], clients: [] });
    expect([cluster.kinds.get("client.admin"), cluster.kinds.get("osd.0")]).toEqual([olderKind, newerKind]);
    expect([cluster.ciphers.allowed, cluster.tickets]).toEqual([[olderKind, newerKind], olderKind]);
  });

  it("shut out only the clients whose keys are not kept", () => {
    const cluster = new Cluster(["client.laptop", "client.idle"]);
    cluster.kept = ["client.laptop"];
    expect(cluster.run(true)).toEqual({ act: "stop", away: [], clients: ["client.laptop"] });
    expect(cluster.refused).toEqual(["client.idle"]);
  });

  it("do not wipe the tickets of connected clients", () => {
    const cluster = new Cluster([]);
    cluster.keepTickets = true;
    cluster.run();
    expect([cluster.ciphers.allowed, cluster.tickets]).toEqual([[olderKind, newerKind], olderKind]);
  });

  it("wait for daemons whose hosts are away, which may be of a release that knows the older kind only", () => {
    const cluster = new Cluster(["client.laptop"]);
    cluster.away = ["osd.1"];
    expect(cluster.run(true)).toEqual({ act: "stop", away: ["osd.1"], clients: ["client.laptop"] });
    expect(cluster.ciphers).toMatchObject({ allowed: [olderKind, newerKind], service: olderKind });
    expect(cluster.refused).toEqual([]);
    cluster.away = [];
    expect(cluster.run()).toMatchObject({ away: [], clients: ["client.laptop"] });
  });

  it("are none where monitors know one kind only", () => {
    const facts = new Cluster(["client.laptop"]).facts(true);
    expect(nextKeyStep({ ...facts, ciphers: null })).toEqual({ act: "stop", away: [], clients: [] });
  });

  it("are allowed first where an operator had forbidden them", () => {
    const facts = new Cluster([]).facts(false);
    const ciphers = { allowed: [olderKind], preferred: olderKind, service: olderKind };
    expect(nextKeyStep({ ...facts, ciphers })).toEqual({
      ...{ act: "set", name: "auth_allowed_ciphers", value: "aes,aes256k" },
    });
  });
});
