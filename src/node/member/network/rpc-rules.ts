import type { methods } from "./member-rpc.ts";

/**
 * Which members may call an RPC method. Only members can connect to the mesh, but not every member is trusted: a member
 * that is being removed with `--revoke` stays connected until it has handed over its data and roles.
 *
 * - `member`: every member. The method only reads data, or reports the caller's own presence.
 * - `trusted`: every member that is not being removed with `--revoke`.
 * - `decided`: the request refers to a decision, and the caller must be the member that the journal names as the author
 *   of that decision. The method's handler checks this.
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
  "agent.dry-run": "trusted",
  "document.sync": "trusted",
  "ceph.access": "trusted",
  "restore.disk-keys": "trusted",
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
