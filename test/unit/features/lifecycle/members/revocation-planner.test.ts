import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { placeholderPeerId, renewSetting, revokePrefix } from "#control/monitors/rekey.ts";
import { revocationPlanner } from "#features/lifecycle/members/revocation-planner.ts";
import { entryId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";

const number = { generation: 1, revision: 5 };
const entryOf = (kind: string, body: Entry["body"], state: Entry["state"]): Entry => ({
  id: entryId("5-x"),
  kind,
  body,
  agent: null,
  state,
  number,
  openedNumber: number,
  handed: false,
  result: null,
  reason: "",
  openedAt: "",
  closedAt: null,
});

/** What is requested, planned with these decisions and former members. */
async function planned(
  settings: Record<string, string>,
  { entries = [], gone = [] }: { entries?: Entry[]; gone?: PeerId[] } = {},
) {
  const bootstrap = entryOf(
    kinds.bootstrap,
    {
      fsid: "00000000-1111-2222-3333-444444444444",
      handle: "n1",
      address: "10.0.0.1",
      publicNetwork: "10.0.0.0/24",
      clusterNetwork: null,
    },
    "done",
  );
  const runtime = partialMember({
    document: {
      view: () => ({ settings }),
      setSetting: (name: string) => {
        delete settings[name];
      },
    },
    journal: {
      entries: () => [bootstrap, ...entries],
      tombstones: () => new Map(gone.map((peer) => [peer, { handle: "n3" }])),
    },
  });
  const proposals = await revocationPlanner(runtime)(new AbortController().signal, 1);
  return proposals.map(({ kind, body }) => ({ kind, body }));
}

it("keys of the newer kind for client.admin and mon. are on nobody's account, and asked for once", async () => {
  const peer = placeholderPeerId(randomBytes);
  expect(isPeerId(peer)).toBe(true);
  expect(placeholderPeerId(randomBytes)).not.toBe(peer);
  const settings = { [renewSetting]: peer };
  const body = { peer, handle: "anybody" };
  expect(await planned(settings)).toEqual([{ kind: kinds.rekey, body }]);
  expect(await planned(settings, { entries: [entryOf(kinds.rekey, body, "open")] })).toEqual([]);
  expect(settings).toEqual({ [renewSetting]: peer });
  expect(await planned(settings, { entries: [entryOf(kinds.rekey, body, "done")] })).toEqual([]);
  expect(settings).toEqual({});
});

it("who left is followed by other keys all the same after that", async () => {
  const [left, never] = [placeholderPeerId(randomBytes), placeholderPeerId(randomBytes)];
  const entries = [entryOf(kinds.rekey, { peer: never, handle: "anybody" }, "done")];
  const settings = { [`${revokePrefix}n3`]: left };
  expect(await planned(settings, { entries, gone: [left] })).toEqual([
    { kind: kinds.rekey, body: { peer: left, handle: "n3" } },
  ]);
});
