import { expect, it } from "vitest";
import {
  placedServices,
  singleHostConditions,
} from "../../../../../src/features/cluster/services/redundancy.ts";
import { features } from "../../../../../src/features/features.ts";
import { kindsOf } from "../../../../../src/node/feature.ts";
import { partialMember } from "../../../../support/partial-member.ts";
import { daemonEntry } from "../../../control/services/daemon-entry.ts";

const smb = { serverName: "A", port: 445 };
const ingress = { vip: "192.0.2.10", prefix: 24, port: 80 };

/** The notice about the SMB gateway on n1, if `holders` can hold the virtual IP. The ingress of n2 fails. */
function notice(holders: readonly string[], presence: "alive" | "failed"): string | undefined {
  const services = {
    smb: { ...smb, targets: [], count: 1 },
    ...(holders.length > 0 && { ingress: { ...ingress, targets: [], count: holders.length } }),
  };
  const entries = [
    daemonEntry(2, { type: "smb", handle: "n1", ...smb }),
    ...holders.map((handle, at) => daemonEntry(3 + at, { type: "ingress", handle, ...ingress })),
  ];
  const cluster = partialMember({
    self: "n1",
    deps: { cephNode: { kinds: kindsOf(features) } },
    presence: { stateOf: () => presence },
    document: { view: () => ({ services, labels: {}, nodes: { n2: { failing: ["ingress"] } } }) },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2", "n3"].map((name) => [name, { name, handle: name }])),
    },
  });
  return singleHostConditions({ cluster }).find(({ subject }) => subject?.service === "smb")?.text;
}

it.each([
  [[], "alive", "if you set up a virtual IP"],
  [["n1"], "alive", "if you let a second member hold the virtual IP"],
  [["n1", "n2"], "failed", "n2 cannot take over, because it is offline"],
  [["n1", "n2"], "alive", "n2 cannot take over, because it is not ready to hold the virtual IP"],
] as const)(
  "with the virtual IP on %j and the other members %s, advises: %s",
  (holders, presence, advice) => {
    expect(notice(holders, presence)).toContain(advice);
  },
);

it.each([
  ["open", "alive", 5_000],
  ["open", "failed", undefined],
  ["done", "alive", undefined],
] as const)("dates a deployment that is %s on a member that is %s: %s", (state, presence, since) => {
  const entries = [
    daemonEntry(2, { type: "smb", handle: "n1", ...smb }),
    {
      ...daemonEntry(3, { type: "smb", handle: "n2", ...smb }),
      state,
      openedAt: new Date(5_000).toISOString(),
    },
  ];
  const cluster = partialMember({
    self: "n1",
    deps: { cephNode: { kinds: kindsOf(features) } },
    presence: { stateOf: () => presence },
    document: {
      view: () => ({ services: { smb: { ...smb, targets: [], count: 1 } }, labels: {}, nodes: {} }),
    },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])),
    },
  });
  expect(placedServices(cluster).map(({ placingSince }) => placingSince)).toEqual([since]);
});
