import { z } from "zod";
import { certificateSecrets } from "#features/cluster/certificates/state.ts";
import type { Json } from "#ids/json.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { type ReplicatedSecrets, trustedMembers } from "#node/secret-store.ts";
import { digestOf, emptyState, merge, type SharedState, sharedState } from "./state.ts";

const storeKey = "ui/shared";
const stored = z.object({ cluster: z.string().nullable(), state: sharedState });
const exchangeTimeoutMs = 3_000;

export const stateMessage = z.object({ digest: z.string(), state: sharedState.nullable() });

/** The accounts, the history and the certificates of the web page. Every member has a copy. */
export const pageSecrets: ReplicatedSecrets<SharedState> = {
  name: "page",
  schema: sharedState,
  includes: [certificateSecrets],
  empty: emptyState,
  compareIntervalMs: 9_000,
  merge,
  digest: digestOf,
  grantsAccess: ({ accounts }) => accounts.length > 0,
  read: (file) => stored.safeParse(file.get(storeKey)).data ?? { cluster: null, state: emptyState },
  write: (file, record) => file.put(storeKey, record as unknown as Json),
  peers: (member) =>
    trustedMembers(member)
      .filter(({ id }) => id !== member.self)
      .map(({ id, name }) => ({
        id,
        name,
        isReachable: member.mesh.reaches(id),
        exchange: async (message) => {
          const request = requestFor("exchangePageState", { ...message, state: message.state as Json });
          const context = { deadlineMs: exchangeTimeoutMs, signal: AbortSignal.timeout(exchangeTimeoutMs) };
          return stateMessage.parse(await askMember(member, id, request, context));
        },
      })),
};
