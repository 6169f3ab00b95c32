import { expect, it } from "vitest";
import type { DhcpAnswer } from "#features/access/ingress/dhcp-client.ts";
import { clusterMac } from "#features/access/ingress/member-lease.ts";
import { type LeaseFacts, obtainLease } from "#features/access/ingress/obtain-lease.ts";

const [host, vip, next, foreign] = ["192.0.2.1", "192.0.2.140", "192.0.2.141", "192.0.2.150"];
const held = { address: vip, isTaken: false };

/** Each step is a message that the server expects, and its answer: an address, `refused` or `silent`. */
async function lease(current: LeaseFacts["current"], steps: [string, string][]): Promise<string> {
  const sent: string[] = [];
  const outcome = await obtainLease({
    publicNetwork: "192.0.2.0/24",
    hostAddresses: [host],
    current,
    exchange: async (mode, address): Promise<DhcpAnswer> => {
      const answer = steps[sent.push(`${mode} ${address ?? ""}`.trim()) - 1]?.[1] ?? "silent";
      if (answer === "silent" || answer === "refused") return { outcome: answer };
      return { outcome: "granted", address: answer, prefix: 24, seconds: 120 };
    },
    isInUse: async (address) => [foreign, current?.address].includes(address),
  }).then(
    ({ address }) => address,
    ({ code }) => code,
  );
  expect(sent).toEqual(steps.map(([message]) => message));
  return outcome;
}

it.each<[string, LeaseFacts["current"], [string, string][], string]>([
  [
    "takes a first address",
    null,
    [
      ["probe", vip],
      [`acquire ${vip}`, vip],
    ],
    vip,
  ],
  ["fails without a server", null, [["probe", "silent"]], "NO_DHCP_LEASE"],
  ["sends no DISCOVER for an address that is confirmed", held, [[`confirm ${vip}`, vip]], vip],
  [
    "replaces a refused address",
    held,
    [
      [`confirm ${vip}`, "refused"],
      [`probe ${vip}`, next],
      [`acquire ${next}`, next],
    ],
    next,
  ],
  [
    "keeps the address if the server has only just started",
    held,
    [
      [`confirm ${vip}`, "silent"],
      [`probe ${vip}`, next],
      [`confirm ${vip}`, vip],
    ],
    vip,
  ],
  [
    "replaces an address that a running server ignores",
    held,
    [
      [`confirm ${vip}`, "silent"],
      [`probe ${vip}`, next],
      [`confirm ${vip}`, "silent"],
      [`acquire ${next}`, next],
    ],
    next,
  ],
  [
    "does not decline its own address",
    held,
    [
      [`confirm ${vip}`, "refused"],
      [`probe ${vip}`, vip],
      [`acquire ${vip}`, vip],
    ],
    vip,
  ],
  [
    "declines its address if another device uses it",
    { address: vip, isTaken: true },
    [
      ["probe", vip],
      [`decline ${vip}`, next],
    ],
    next,
  ],
  [
    "declines an offer at which a device answers",
    null,
    [
      ["probe", foreign],
      [`decline ${foreign}`, next],
    ],
    next,
  ],
  [
    "never requests a member's address",
    null,
    [
      ["probe", host],
      ["probe 192.0.2.2", vip],
      [`acquire ${vip}`, vip],
    ],
    vip,
  ],
  ["requests nothing outside the public network", null, [["probe", "198.51.100.9"]], "NO_DHCP_LEASE"],
  [
    "rejects a lease that differs from the offer",
    null,
    [
      ["probe", vip],
      [`acquire ${vip}`, "198.51.100.9"],
    ],
    "NO_DHCP_LEASE",
  ],
  [
    "does not confirm an address of the former network",
    { address: "198.51.100.9", isTaken: false },
    [
      ["probe", vip],
      [`acquire ${vip}`, vip],
    ],
    vip,
  ],
])("%s", async (_, current, steps, expected) => {
  expect(await lease(current, steps)).toBe(expected);
});

it("derives a locally administered hardware address from the cluster's ID", () => {
  expect(clusterMac("a")).toMatch(/^02(:[0-9a-f]{2}){5}$/);
  expect(clusterMac("a")).not.toBe(clusterMac("b"));
});
