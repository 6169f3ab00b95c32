import { expect, it } from "vitest";
import { emptySummary } from "#api/contract/services.ts";
import { chooseVirtualIp, virtualIpOutcome } from "#features/access/shares/virtual-ip-question.ts";
import { TestIo } from "../../../cli/run-in-process.ts";

const suggestion = "192.0.2.250/24";
const leased = {
  ...emptySummary,
  targets: [],
  count: 2,
  vip: "192.0.2.140/24",
  lease_mac: "02:00:00:00:00:07",
};

function choose(answers: string[] | null, { hasVip = false, shares = 0, dhcp = false } = {}) {
  const io = Object.assign(new TestIo(), { answers: answers ?? [], isInteractive: answers !== null });
  const client = {
    ingress: async () => ({ wanted: hasVip ? leased : null }),
    shares: async () => Array.from({ length: shares }),
    suggestVirtualIp: async () => ({ dhcp, suggestion }),
  };
  return { io, client, choice: chooseVirtualIp({ client, io, format: "table" }) };
}

it.each([
  [[""], { vip: suggestion }],
  [["yes"], { vip: suggestion }],
  [["none"], { vip: "none" }],
  [["what?", " 192.0.2.7 "], { vip: "192.0.2.7" }],
])("warns of DHCP, and takes the answers %j", async (answers, expected) => {
  const { io, choice } = choose(answers);
  expect(await choice).toEqual(expected);
  expect(io.stderr.text).toContain("DHCP");
});

it("only suggests the address if there is no terminal", async () => {
  const { client, choice } = choose(null);
  expect(await choice).toEqual({ isReported: true });
  expect(await virtualIpOutcome(client)).toContain(`--vip ${suggestion}`);
});

it("asks nothing where a DHCP server answers, and shows the hardware address afterwards", async () => {
  const { io, choice } = choose([], { dhcp: true });
  expect([await choice, io.stderr.text]).toEqual([{ isReported: true }, ""]);
  expect(await virtualIpOutcome(choose([], { hasVip: true }).client)).toContain(leased.lease_mac);
});

it("does not take the end of the input for consent", async () => {
  await expect(choose([]).choice).rejects.toMatchObject({ code: "CANCELLED" });
});

it.each([{ hasVip: true }, { shares: 1 }])("does not ask in a cluster with %j", async (cluster) => {
  const { io, choice } = choose([""], cluster);
  expect([await choice, io.stderr.text]).toEqual([{}, ""]);
});
