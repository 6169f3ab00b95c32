import type { MemberContext } from "./member-context.ts";
import type { KnowsServices, ReadsDocument } from "./member-roles.ts";

/**
 * A text that changes whenever a failed decision deserves a new attempt: a member fails, returns, or gets another
 * address or version, the virtual IP moves, or an operator changes the configuration. It must not contain values that
 * change by themselves, because every change allows more writes to the journal.
 */
export function circumstancesOf({
  document,
  presence,
  deps,
}: ReadsDocument & KnowsServices & Pick<MemberContext, "presence">): string {
  const { settings, services, labels, removals, nodes } = document.view();
  return JSON.stringify([
    [settings, labels, removals],
    deps.cephNode.kinds.daemons.map(({ type }) => services[type]),
    [...presence.view()].map(([peer, { state, since }]) => [peer, state, since]),
    Object.values(nodes).map(({ addresses, version, virtualIps }) => [addresses, version, virtualIps]),
  ]);
}
