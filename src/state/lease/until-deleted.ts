import { type EtcdApi, WatchCompacted } from "../etcd/etcd-api.ts";

/**
 * Resolves when the etcd key is deleted at or after the revision `fromRevision`, or when the signal aborts. It also
 * resolves if etcd has compacted that revision away, because a deletion could then be missed. The caller must therefore
 * read the key again to find out whether it still exists.
 */
export async function untilDeleted(
  etcd: EtcdApi,
  key: string,
  fromRevision: number,
  signal: AbortSignal,
): Promise<void> {
  const deleted = new AbortController();
  try {
    await etcd.watch(
      key,
      fromRevision,
      (events) => {
        if (events.some((event) => event.type === "delete" && event.kv.key === key)) deleted.abort();
      },
      AbortSignal.any([signal, deleted.signal]),
    );
  } catch (error) {
    if (!(error instanceof WatchCompacted)) throw error;
  }
}
