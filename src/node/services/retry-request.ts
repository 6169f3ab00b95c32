import type { MemberContext } from "../member/member-context.ts";

/**
 * The leader must first receive a changed configuration. Otherwise it would retry the previous configuration, and the
 * job would report that failure.
 */
const requestAfterMs = 3_000;

/**
 * Returns a function that a job calls while it waits for a daemon. The function asks the leader once to retry its
 * failed decisions, because the operator may have removed the cause and repeated the command.
 */
export function retryRequester(cluster: Pick<MemberContext, "requestRetry">): () => void {
  let requestAt = performance.now() + requestAfterMs;
  return () => {
    if (performance.now() < requestAt) return;
    requestAt = Number.POSITIVE_INFINITY;
    cluster.requestRetry();
  };
}
