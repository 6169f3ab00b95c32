import { afterEach, expect, it, vi } from "vitest";
import { syncReply } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readLoaded } from "#features/access/smb/applied.ts";
import { servedShares, shareDigest } from "#features/access/smb/served.ts";
import * as reports from "#node/services/placed-report.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { alice, bob, sampleShare } from "../shares/samples.ts";

afterEach(() => void vi.restoreAllMocks());

const existing = [sampleShare({ name: "private" }), sampleShare({ name: "everybody", allUsers: true })];
const loaded = servedShares(existing, [alice]).map((one) => ({ name: one.name, digest: shareDigest(one) }));

/** The states of the two existing shares and a new share, after bob was added. */
async function states(reply: object | null, shareUpdateError?: string): Promise<string[]> {
  vi.spyOn(reports, "placedOn").mockReturnValue(
    partial<ReturnType<typeof reports.placedOn>>([[{ id: "n2" }, {}]]),
  );
  const cluster = partialMember({
    self: "n1",
    document: { view: () => ({ services: {}, nodes: { n2: { shareUpdateError } } }) },
    forward: async () => {
      if (reply === null) throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
      return { status: 200, body: syncReply(reply) };
    },
  });
  const { isCurrent, stateOf } = await readLoaded(cluster, new AbortController().signal);
  expect(isCurrent).toBe(false);
  return servedShares([...existing, sampleShare({ name: "new" })], [alice, bob]).map(stateOf);
}

it("reports a change only for the shares that it affects", async () => {
  expect(await states({ digest: null, shares: loaded })).toEqual(["current", "applying", "applying"]);
});

it("reports a share that the gateway has failed to load as missing", async () => {
  expect(await states({ digest: null, shares: loaded }, "failed")).toEqual([
    "current",
    "applying",
    "missing",
  ]);
});

it("confirms nothing for a gateway that does not answer", async () => {
  expect(await states(null)).toEqual(["unknown", "unknown", "unknown"]);
});

it("confirms nothing while the gateway moves, because the previous one may still serve", async () => {
  vi.spyOn(reports, "placedOn").mockReturnValue([]);
  const spec = vi.spyOn(reports, "specOf").mockReturnValue({ targets: [], count: 1 });
  const read = () => readLoaded(partialMember({}), new AbortController().signal);
  expect((await read()).isCurrent).toBe(false);
  spec.mockReturnValue(null);
  expect((await read()).isCurrent).toBe(true);
});
