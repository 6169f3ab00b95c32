import { MicrocephError } from "../errors/microceph-error.ts";

/**
 * The refusal of everything that needs a cluster. Charms match MicroCeph's wording, so only the hint may vary.
 * @param state the node's state, such as `fresh` or `removed`
 */
export function notInitialized(state?: string): MicrocephError {
  const hint =
    "This node was removed from its cluster. Before it can join or create a cluster, run `microceph cluster reset`.";
  return new MicrocephError(
    "NOT_INITIALIZED",
    "Daemon not yet initialized",
    state === "removed" ? { hint } : {},
  );
}
