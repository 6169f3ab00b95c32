import { expect, it } from "vitest";
import { type ClassFacts, type ClassPool, planDomains } from "#ceph/plan/class-domains.ts";
import { type CrushStep, ourRules } from "#ceph/plan/failure-domain.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";

function pool(rule: string, size = 3): ClassPool {
  const shape = ruleShape(`microceph_${rule}`);
  if (shape === null) throw new Error(`${rule} is not a managed rule`);
  return { name: rule, size, shape };
}

/** The next step of a cluster with hard disks and SSDs on so many hosts. The hard disks are the default class. */
function next(hdd: number, ssd: number, facts: Partial<ClassFacts>): CrushStep | null {
  const osds = Object.entries({ hdd, ssd }).flatMap(([deviceClass, length]) =>
    Array.from({ length }, (_, index) => ({ host: `n${index}`, rack: null, deviceClass })),
  );
  const defaults = {
    defaultRule: ourRules.host,
    defaultClass: "hdd",
    pools: [],
    classPools: [],
    stableMs: 9000,
  };
  return planDomains(
    { ...defaults, osds, spec: { level: "auto", downgrade: false }, ...facts },
    { settleMs: 5000 },
  ).next;
}

it("does not widen the default rule for hosts that have only another class", () => {
  expect(next(1, 3, { defaultRule: ourRules.osd })).toBeNull();
  expect(next(3, 1, { defaultRule: ourRules.osd })).toMatchObject({ to: "host" });
});

it("widens a pool when its own class is on three hosts, without the default rule", () => {
  const classPools = [pool("auto_osd_ssd")];
  expect(next(4, 2, { classPools })).toBeNull();
  expect(next(4, 3, { classPools, stableMs: 0 })).toBeNull();
  expect(next(1, 3, { classPools, defaultRule: ourRules.osd })).toMatchObject({
    to: "host",
    pools: ["auto_osd_ssd"],
    keepsDefault: true,
  });
});

it.each([
  ["erasure_osd", 4],
  ["erasure_3x2", 6],
])("widens %s only when each shard has a host", (rule, size) => {
  const classPools = [pool(rule, size)];
  expect(next(size - 1, 9, { classPools })).toBeNull();
  expect(next(size, 0, { classPools })).toMatchObject({ to: "host", pools: [rule] });
});

it("narrows nothing because hosts have failed", () => {
  expect(next(2, 1, { classPools: [pool("auto_host_ssd"), pool("erasure_host", 4)] })).toBeNull();
});

it("narrows replicated pools of every class for a confirmed removal, but never an erasure-coded pool", () => {
  const pools = [{ name: "plain", rule: ourRules.host, size: 3 }];
  const facts = {
    pools,
    classPools: [pool("auto_host_ssd"), pool("erasure_host", 4)],
    givesWay: true,
    leavingClasses: ["hdd", "ssd"],
  };
  expect(next(3, 2, facts)).toMatchObject({ to: "osd", pools: ["auto_host_ssd"], keepsDefault: true });
  expect(next(2, 2, facts)?.pools).toEqual(["plain", "auto_host_ssd"]);
  const spec = { level: "osd", downgrade: true } as const;
  expect(next(4, 3, { classPools: facts.classPools, defaultRule: ourRules.osd, spec })?.pools).toEqual([
    "auto_host_ssd",
  ]);
});

it("does not narrow another class whose host reboots during a confirmed removal", () => {
  const facts = { classPools: [pool("auto_host_ssd")], givesWay: true };
  expect(next(3, 2, { ...facts, leavingClasses: ["hdd"] })).toBeNull();
  const pools = [{ name: "plain", rule: ourRules.host, size: 3 }];
  expect(next(2, 3, { ...facts, pools, leavingClasses: ["ssd"] })).toBeNull();
});
