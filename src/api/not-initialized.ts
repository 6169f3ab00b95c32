import { MicrocephError } from "#errors/microceph-error.ts";
import { inTerminal, mayRun, say } from "#health/text.ts";

/**
 * The refusal of everything that needs a cluster. Charms match MicroCeph's wording, so only the hint may vary.
 * @param state the node's state, such as `fresh` or `removed`
 * @param waitingFor what the node waits for, such as its approval
 */
export function notInitialized(state?: string, waitingFor: string | null = null): MicrocephError {
  // No button: the page cannot reset a node.
  const hint =
    state === "removed"
      ? "This node was removed from its cluster. Before it can join or create a cluster, run `microceph cluster reset`."
      : waitingFor &&
        say`microcephd is running, but this node is not a member yet: ${waitingFor}${inTerminal(say`. For details, ${mayRun("listNodes")}`)}`;
  return new MicrocephError("NOT_INITIALIZED", "Daemon not yet initialized", hint ? { hint } : {});
}
