import type { methods } from "./member-rpc.ts";

/**
 * Who may call a method. The mesh lets only members connect, but a member that is being removed with `--revoke` stays
 * connected until it has handed over its data and roles.
 *
 * - `member`: every member, because the method only reads, or reports the caller's own presence.
 * - `trusted`: every member that is not being removed with `--revoke`.
 * - `decided`: the member that the journal names as the author of that very decision. The handler checks this.
 */
export type RpcRule = "member" | "trusted" | "decided";

export type MemberMethod = (typeof methods)[keyof typeof methods];

/** `serveMembers` enforces these rules. Some handlers also require the caller to be a voter. */
export const rpcRules: Readonly<Record<MemberMethod, RpcRule>> = {
  "journal.pull": "member",
  "journal.confirm": "member",
  "lease.status": "member",
  "events.pull": "member",
  "member.news": "member",
  "monitor.report": "member",
  "format.allowed": "member",
  "agent.obey": "decided",
  "agent.cancel": "decided",
  "document.sync": "trusted",
  "ceph.access": "trusted",
  "lobby.claim": "trusted",
  "lobby.admit": "trusted",
  "lobby.release": "trusted",
  "api.forward": "trusted",
  "member.certificate": "trusted",
  "member.judge": "trusted",
  "voter.survivor": "trusted",
  "voter.electorate": "trusted",
  "format.in-use": "trusted",
};
