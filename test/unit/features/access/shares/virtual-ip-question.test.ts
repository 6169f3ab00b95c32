import { expect, it } from "vitest";
import { chooseVirtualIp } from "#features/access/shares/virtual-ip-question.ts";
import { TestIo } from "../../../cli/run-in-process.ts";

const suggestion = "192.0.2.250/24";

function choose(answers: string[] | null, { hasVip = false, shares = 0 } = {}) {
  const io = Object.assign(new TestIo(), { answers: answers ?? [], isInteractive: answers !== null });
  const client = {
    ingress: async () => ({ wanted: hasVip ? {} : null }),
    shares: async () => Array.from({ length: shares }),
    suggestVirtualIp: async () => ({ suggestion }),
  };
  return { io, choice: chooseVirtualIp({ client, io, format: "table" }) };
}

it.each([
  [[""], { vip: suggestion }],
  [["yes"], { vip: suggestion }],
  [["none"], {}],
  [["what?", " 192.0.2.7 "], { vip: "192.0.2.7" }],
])("warns of DHCP, and takes the answers %j", async (answers, expected) => {
  const { io, choice } = choose(answers);
  expect(await choice).toEqual(expected);
  expect(io.stderr.text).toContain("DHCP");
});

it("only suggests the address if there is no terminal", async () => {
  expect(await choose(null).choice).toEqual({ advice: expect.stringContaining(`--vip ${suggestion}`) });
});

it("does not take the end of the input for consent", async () => {
  await expect(choose([]).choice).rejects.toMatchObject({ code: "CANCELLED" });
});

it.each([{ hasVip: true }, { shares: 1 }])("does not ask in a cluster with %j", async (cluster) => {
  const { io, choice } = choose([""], cluster);
  expect([await choice, io.stderr.text]).toEqual([{}, ""]);
});
