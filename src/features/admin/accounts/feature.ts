import type { Call, HandlersOf } from "../../../node/call.ts";
import { interfaceFacts } from "../../../node/interface-facts.ts";
import { stateMessage } from "../../../state/secret-store/replica.ts";
import { authorityReport, ensureAuthority } from "../../cluster/certificates/authority-admin.ts";
import type { AuthorityReport, uiEndpoints } from "../page-server/contract.ts";
import { PageHost } from "../page-server/page-host.ts";
import {
  type AdminDeps,
  addAccount,
  listAccounts,
  removeAccount,
  resetAccount,
  setAccountRole,
} from "./account-admin.ts";
import { actionOf, actors, subjectOf } from "./activity.ts";
import type { Authority } from "./state.ts";

type LinkRoutes = "openPage" | "closePage" | "pageCertificate" | "redeemPageLink";

export const accountHandlers: HandlersOf<Omit<typeof uiEndpoints, LinkRoutes>> = {
  accounts: (_, { daemon }) => listAccounts(daemon.resident(PageHost)),
  addAccount: (request, call) =>
    change("addAccount", request, call, async (deps) => {
      const host = call.daemon.resident(PageHost);
      if ((await host.replica.current()).accounts.length === 0) await host.certificates.shareOwn();
      return addAccount(request, deps);
    }),
  resetAccount: (request, call) =>
    change("resetAccount", request, call, (deps) => resetAccount(request, deps)),
  setAccountRole: (request, call) =>
    change("setAccountRole", request, call, (deps) => setAccountRole(request, deps)),
  removeAccount: (request, call) =>
    change("removeAccount", request, call, (deps) => removeAccount(request.name, deps)),
  activity: ({ limit }, { daemon }) => daemon.resident(PageHost).activity.list(limit),
  pageAuthority: async (_, { daemon }) => {
    const { authority } = await daemon.resident(PageHost).replica.current();
    return { authority: authority && daemon.cluster && authorityReport(authority, daemon.cluster) };
  },
  createPageAuthority: async (request, call) => {
    const { authority } = await call.daemon.resident(PageHost).replica.current();
    if (authority !== null) return authorityReport(authority, call.cluster);
    return change("createPageAuthority", request, call, () => reportStored(false, call));
  },
  replacePageAuthority: (request, call) =>
    change("replacePageAuthority", request, call, () => reportStored(true, call)),
  exchangePageState: (message, { daemon }) => {
    const { digest, state } = daemon.resident(PageHost).replica.answer(stateMessage.parse(message));
    return { digest, state };
  },
};

/** Makes a change, and records it in the history unless the web page has done that. */
async function change<Reply>(
  route: string,
  request: { readonly recorded: boolean },
  { daemon }: Call,
  work: (deps: AdminDeps) => Promise<Reply>,
): Promise<Reply> {
  await daemon.settled();
  const { replica, activity } = daemon.resident(PageHost);
  const reply = await work({ replica, now: () => daemon.now() });
  const entry = { account: actors.terminal, action: actionOf(route), subject: subjectOf(request) };
  if (!request.recorded) activity.record({ kind: "change", ...entry, outcome: "done" });
  return reply;
}

async function reportStored(replace: boolean, call: Call): Promise<AuthorityReport> {
  return authorityReport(await storeAuthority(replace, call), call.cluster);
}

/** Returns the existing authority unless `replace` is set. */
export function storeAuthority(
  replace: boolean,
  { cluster, daemon }: Pick<Call, "cluster" | "daemon">,
): Promise<Authority> {
  const host = daemon.resident(PageHost);
  const interfaces = interfaceFacts(daemon.settings.interfaces).filter(({ defaultRoute }) => defaultRoute);
  const routable = host.addresses();
  return ensureAuthority(replace, {
    member: cluster,
    replica: host.replica,
    ownNetworks: interfaces.map(({ cidr }) => cidr),
    ownAddresses: interfaces.map(({ address }) => address).filter((address) => routable.includes(address)),
    now: daemon.now(),
  });
}
