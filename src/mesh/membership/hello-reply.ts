import { newestFormat } from "#version/formats.ts";
import { type HelloReply, lobbyVersion } from "../lobby/messages.ts";
import type { Context } from "./context.ts";
import type { Lifecycle } from "./lifecycle.ts";
import { shownCluster, shownState, timeText } from "./status.ts";

/** The maximum length of `sees` in a member's hello reply. */
export const maxSeenByMember = 12;

/** Builds this node's reply to `hello`. */
export function helloReplyOf(
  { self, record, window, lobbyView, memberView }: Context,
  { name, version }: { readonly name: string; readonly version: string },
  disks: { readonly count: number; readonly bytes: number },
  mayFound: boolean,
): HelloReply {
  const state = record.current;
  const { open, until } = window();
  const cluster = shownCluster(state);
  const founding = state.state === "founding" || state.state === "founded";
  const hello: HelloReply = {
    v: lobbyVersion,
    id: self,
    name: name.slice(0, 63),
    version: version.slice(0, 63),
    format: newestFormat,
    state: shownState(state.state),
    window: { open, until: timeText(until) },
    disks,
    mayFound: state.state === "fresh" && mayFound,
    founding: founding ? state.key.id : null,
    founded: state.state === "founded",
    claim: claimOf(state),
    joining: record.joining,
    ...lobbyView(),
    cluster: null,
    certificate: null,
    meshPort: null,
  };
  if (state.state !== "member" || cluster === null) return hello;
  return {
    ...hello,
    // Shorten the list of visible fresh nodes, so that the certificate fits into the reply's size limit. That does no
    // harm, because only nodes that are creating a cluster use the list.
    sees: hello.sees.slice(0, maxSeenByMember),
    cluster: { id: cluster.id, name: cluster.name },
    certificate: { ...state.certificate },
    meshPort: memberView()?.meshPort ?? null,
  };
}

function claimOf(state: Lifecycle): HelloReply["claim"] {
  if (state.state !== "claimed") return null;
  const { claim } = state;
  return claim.by === "founder"
    ? { cluster: claim.cluster, founder: claim.founder, confirmed: claim.confirmed, entry: null }
    : { cluster: claim.cluster, founder: null, confirmed: true, entry: claim.entry };
}

/** The TXT strings of this node's mDNS announcement (RFC 6763 section 6). Receivers treat them only as hints. */
export function announcementOf({ self, record }: Context): Record<string, string> {
  const state = record.current;
  const cluster = state.state === "member" ? shownCluster(state) : null;
  return {
    txtvers: "1",
    id: self,
    st: shownState(state.state),
    ...(cluster === null ? {} : { c: cluster.id, n: cluster.name }),
    v: String(lobbyVersion),
  };
}
