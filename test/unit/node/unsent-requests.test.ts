import { expect, it, vi } from "vitest";
import { type OutcomeKind, outcomeOfRequestError } from "#api/contract/outcome.ts";
import { errorFromEnvelope, errorReply } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { peerId } from "#ids/ids.ts";
import * as meshStatus from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import { served } from "#node/served.ts";
import { partial } from "#test/support/partial-member.ts";
import { healthyStatus, ids } from "../api/stub-operations.ts";

const context = { deadlineMs: 1_000, signal: new AbortController().signal };

it.each<[string, "GET" | "POST", Record<string, unknown>, OutcomeKind]>([
  ["a change that was never sent", "POST", { peer: ids.n2, sent: false }, "failed"],
  ["a change whose connection broke", "POST", { peer: ids.n2 }, "unknown"],
  ["a change that failed at a relay", "POST", { peer: ids.n3, sent: false }, "unknown"],
  ["the poll of a job that the member has started", "GET", { peer: ids.n2, sent: false }, "unknown"],
])("finds the outcome of %s", async (_case, method, data, kind) => {
  vi.spyOn(meshStatus, "meshStatusOf").mockReturnValue(healthyStatus());
  const daemon = partial<NodeContext>({
    identity: { peerId: peerId(ids.n1) },
    cluster: { forward: () => Promise.reject(new MicrocephError("PEER_UNREACHABLE", "lost", { data })) },
  });
  const outcome = await served(daemon, [], () => "")
    .forward("n2", { method, path: "/1.0/disks", body: null }, context)
    .catch((error: MicrocephError) => outcomeOfRequestError(errorFromEnvelope(errorReply(error))));
  expect(outcome).toMatchObject({ kind, code: "PEER_UNREACHABLE" });
});
