import { pino } from "pino";
import { beforeEach, expect, it, vi } from "vitest";
import { peerId } from "#ids/ids.ts";
import { LinkReconciler } from "#node/member/network/link-reconciler.ts";
import { partialMember } from "#test/support/partial-member.ts";

const second = peerId(`12D3KooW${"b".repeat(44)}`);
const third = peerId(`12D3KooW${"c".repeat(44)}`);
const addresses: Record<string, string[]> = { [second]: ["192.0.2.2"], [third]: ["192.0.2.3"] };
const stuck = ["192.0.2.2:6802", "192.0.2.3:3300"]
  .map((other) => `0 96 192.0.2.1:49258 ${other} timer:(on,53sec,9)\n`)
  .join("");
let calls: string[];
let links: LinkReconciler;

beforeEach(() => {
  calls = [];
  const run = async (_program: string, args: readonly string[]) => {
    calls.push(args.at(-1) ?? "");
    return { exitCode: 0, stdout: stuck, stderr: "" };
  };
  links = new LinkReconciler(
    partialMember({
      journal: { members: () => new Map() },
      addressesOf: (peer: string) => addresses[peer] ?? [],
      deps: { cephNode: { deps: { run } }, steadyNow: () => 0, log: pino({ level: "silent" }) },
    }),
  );
});

it("resets what is stuck to a member that was silent, and to no other", async () => {
  links.memberSilent(second);
  links.memberAnswers(second);
  links.memberAnswers(third);
  await vi.waitFor(() => expect(calls).toEqual(["established", "192.0.2.2:6802"]));
});

it("lists the connections once for members that are back at the same time", async () => {
  for (const peer of [second, third]) links.memberSilent(peer);
  for (const peer of [second, third]) links.memberAnswers(peer);
  await vi.waitFor(() => expect(calls).toEqual(["established", "192.0.2.2:6802", "192.0.2.3:3300"]));
});
