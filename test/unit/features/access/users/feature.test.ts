import { afterEach, expect, it, vi } from "vitest";
import { syncReply } from "#api/envelopes.ts";
import { desiredDigest, desiredOf } from "#features/access/smb/served.ts";
import { passwordText } from "#features/access/users/commands.ts";
import { feature } from "#features/access/users/feature.ts";
import type { Call } from "#node/call.ts";
import * as reports from "#node/services/placed-report.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { alice } from "../shares/samples.ts";

afterEach(() => void vi.restoreAllMocks());

/** A request in a cluster of format 6, whose gateway on n2 confirms every change, and adds `fields` to its reply. */
function callWithGateway(fields: object): Call {
  vi.spyOn(reports, "placedOn").mockReturnValue(
    partial<ReturnType<typeof reports.placedOn>>([[{ id: "n2", name: "n2" }, {}]]),
  );
  const services = { "user.alice": alice };
  const cluster = partialMember({
    self: "n1",
    document: {
      view: () => ({ services, nodes: {} }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
    journal: { entries: () => [] },
    deps: { store: { requiredFormat: () => 6 } },
    forward: async () => ({
      status: 200,
      body: syncReply({ digest: desiredDigest(desiredOf(services)), ...fields }),
    }),
  });
  const ceph = partial<Call["ceph"]>({ setSecret: async () => undefined });
  return Object.assign(partial<Call>({}), { cluster, ceph, signal: new AbortController().signal });
}

const request = { name: "alice", password: "a new password" };

it("claims that a user's connections have ended only if the gateway ends them", async () => {
  const text = async (fields: object): Promise<string> =>
    passwordText(await feature.handlers.setUserPassword(request, callWithGateway(fields)));
  expect(await text({ shares: [], ends_sessions: true })).toContain("All connections of alice have ended.");
  // This is the reply of version 0.4.0.
  const released = await text({ shares: [] });
  expect(released).not.toContain("have ended");
  expect(released).toContain("microceph restart smb");
});

it("refuses a user's own change while an earlier gateway would keep the former password", () => {
  const change = { ...request, current_password: "the old password" };
  expect(() => feature.handlers.changeUserPassword(change, callWithGateway({}))).toThrow("format 7");
});

it("reports that a user already has the groups", async () => {
  const call = callWithGateway({ shares: [] });
  const add = async (group: string): Promise<unknown> =>
    (await feature.handlers.setUserGroups({ name: "alice", add_groups: [group], remove_groups: [] }, call))
      .unchanged;
  expect([await add("kids"), await add("kids"), await add("chess")]).toEqual([undefined, true, undefined]);
});
