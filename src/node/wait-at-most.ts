import type { NodeContext } from "./node-context.ts";

/** Waits until `isDone` returns true, or until the time is up. The caller continues in both cases. */
export async function waitAtMost(
  timeoutMs: number,
  isDone: () => boolean,
  {
    daemon,
    signal,
  }: { readonly daemon: Pick<NodeContext, "events" | "steadyNow">; readonly signal: AbortSignal },
): Promise<void> {
  const deadline = daemon.steadyNow() + timeoutMs;
  while (!isDone() && daemon.steadyNow() < deadline) await daemon.events.next(signal, 200);
}
