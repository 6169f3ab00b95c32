import { describe, expect, it } from "vitest";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { LinkFaults } from "#features/monitoring/trends/contract.ts";
import { type MapFacts, mapNodes } from "#web/charts/map-model.ts";

function member(more: Partial<MemberStatus> = {}): MemberStatus {
  const identity = { id: "1", name: "n1", handle: "n1", addresses: [], zone: null };
  return { ...identity, presence: "alive", lastSeen: null, voter: true, services: [], ...more };
}

function incident(id: string, code: string, more: Partial<Incident> = {}): Incident {
  const texts = { title: "", evidence: [], data: null, services: [], automatic: null, symptoms: [] };
  const action = { text: "", command: null };
  return {
    ...texts,
    id,
    code,
    action,
    severity: "warning",
    nodes: ["n1"],
    planned: false,
    local: false,
    absorbs: [],
    plain: { title: "", data: null, effects: [], advice: { text: "", command: null, buttons: [] } },
    ...more,
  };
}

const disk = (state: string): MapFacts["disks"] => [{ osd: 1, path: "/dev/sdb", location: "n1", state }];
const noFaults: LinkFaults = { broken: [], slow: [] };

/** The states of the node, its link and its disk. */
function shown(facts: Partial<MapFacts>, links: LinkFaults | undefined): string {
  const [node] = mapNodes(
    { members: [member()], disks: disk("running"), health: {}, incidents: [], ...facts },
    links,
  );
  return [node, node?.link, node?.disks[0]].map((part) => `${part?.tone} ${part?.text}`).join(", ");
}

describe("the map", () => {
  it.each<[string, Partial<MapFacts>, string]>([
    ["a healthy node", {}, "ok Online, ok Connected, ok Working"],
    [
      "a Ceph that does not answer",
      { health: { answers: false } },
      "ok Online, ok Connected, neutral Unknown",
    ],
    [
      "a failed disk",
      { disks: disk("waiting"), incidents: [incident("osd:1", "DISK_FAILED")] },
      "ok Online, ok Connected, error Failed",
    ],
    [
      "a failing disk that still runs",
      { incidents: [incident("osd:1", "DISK_FAILING")] },
      "ok Online, ok Connected, warning Failing",
    ],
    [
      "a failing device that two disks share",
      { incidents: [incident("osd:2", "DISK_FAILING", { absorbs: ["osd:1"] })] },
      "ok Online, ok Connected, warning Failing",
    ],
    [
      "a lost host",
      { members: [member({ presence: "failed" })], disks: disk("down") },
      "error Offline, neutral Link unknown, error Unreachable",
    ],
    [
      "a stopped microcephd",
      { members: [member({ presence: "failed" })], incidents: [incident("host:n1", "DAEMON_DOWN")] },
      "warning Not managed, neutral Link unknown, ok Working",
    ],
    [
      "maintenance",
      { members: [member({ maintenance: true })], disks: disk("stopped") },
      "info In maintenance, ok Connected, info Stopped",
    ],
    [
      "a failed gateway",
      { incidents: [incident("service:rgw:n1", "SERVICE_DOWN")] },
      "warning Needs attention, ok Connected, ok Working",
    ],
    [
      "slow heartbeats",
      { incidents: [incident("check", "OSD_SLOW_PING_TIME_BACK", { nodes: [] })] },
      "ok Online, warning Slow network, ok Working",
    ],
  ])("shows %s", (_, facts, expected) => {
    expect(shown(facts, noFaults)).toBe(expected);
  });

  it.each<[LinkFaults | undefined, string]>([
    [undefined, "neutral Link unknown"],
    [{ broken: [{ from: "n0", to: "n1" }], slow: [] }, "error No link to n0"],
    [
      { broken: [], slow: [{ node: "n1", interface: "eth0", megabits: 100 }] },
      "warning Slow link: 100 Mbit/s",
    ],
  ])("shows the links %j", (links, expected) => {
    expect(shown({}, links)).toContain(expected);
  });
});
