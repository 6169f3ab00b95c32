import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { type ChangeName, type ChangeResult, shortfallOf } from "#features/outcomes.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import {
  type AdminDeps,
  addAccount,
  listAccounts,
  refuseUnknownAccounts,
  removeAccount,
  resetAccount,
  setAccountRole,
} from "./account-admin.ts";
import { Accounts } from "./accounts.ts";
import { pageSecrets, stateMessage } from "./collection.ts";
import { accountEndpoints } from "./contract.ts";
import { savedAccounts } from "./saved-accounts.ts";

/** The accounts that sign in to the web page, and the history of what they did. */
export const feature: Feature<typeof accountEndpoints> = {
  endpoints: accountEndpoints,
  secrets: [pageSecrets],
  resident: Accounts,
  holdsData: (_, node) => node.resident(Accounts).replica.state.accounts.length > 0,
  savedSettings: (saved, node) => {
    const { replica, activity } = node.resident(Accounts);
    return savedAccounts(saved, {
      replica,
      beforeFirst: () => node.resident(Certificates).served.shareOwn(),
      record: (account) => activity.recordCommand("restoreAccount", account),
    });
  },
  handlers: {
    accounts: (_, { daemon }) => listAccounts(daemon.resident(Accounts)),
    addAccount: (request, call) =>
      change("addAccount", request, call, async (deps) => {
        // A refused request must not share this node's certificate.
        if (request.role === undefined) await refuseUnknownAccounts(request.name, deps);
        const isFirst = (await deps.replica.current()).accounts.length === 0;
        if (isFirst) await call.daemon.resident(Certificates).served.shareOwn();
        return addAccount(request, deps);
      }),
    resetAccount: (request, call) =>
      change("resetAccount", request, call, (deps) => resetAccount(request, deps)),
    setAccountRole: (request, call) =>
      change("setAccountRole", request, call, (deps) => setAccountRole(request, deps)),
    removeAccount: (request, call) =>
      change("removeAccount", request, call, (deps) => removeAccount(request.name, deps)),
    activity: ({ limit }, { daemon }) => daemon.resident(Accounts).activity.list(limit),
    exchangePageState: (message, { daemon }) => {
      const { digest, state } = daemon.resident(Accounts).replica.answer(stateMessage.parse(message));
      return { digest, state };
    },
  },
};

/** Makes a change, and records it in the history unless the web page has done that. */
async function change<Name extends ChangeName, Reply extends ChangeResult<Name>>(
  route: Name,
  request: { readonly recorded: boolean },
  { daemon }: Call,
  work: (deps: AdminDeps) => Promise<Reply>,
): Promise<Reply> {
  await daemon.settled();
  const { replica, activity } = daemon.resident(Accounts);
  const reply = await work({ replica, now: () => daemon.now() });
  if (!request.recorded) activity.recordCommand(route, request, shortfallOf(route, reply));
  return reply;
}
