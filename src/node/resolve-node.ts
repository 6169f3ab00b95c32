import { MicrocephError } from "#errors/microceph-error.ts";
import { closest } from "#ids/closest.ts";
import type { PeerId } from "#ids/ids.ts";

export interface Nameable {
  readonly id: PeerId;
  readonly name: string;
  readonly handle?: string | null;
  /** Whether the node is alive. Set only for members. */
  readonly alive?: boolean;
}

/** The minimum length of a PeerId prefix, not counting the start that all Ed25519 PeerIds share. */
const shortestPrefix = 6;
const commonStart = "12D3KooW";

/**
 * Finds the node that an operator has named on the command line. The text may be:
 * - a unique name or handle, in any letter case;
 * - a PeerId;
 * - a PeerId prefix of at least six characters, with or without the `12D3KooW` that all PeerIds start with.
 *
 * Several members can have the same name, because a reinstalled node keeps its name but gets a new identity. If exactly
 * one of those members is online, that member is chosen. If `spokenOf` is "dead", the only offline member is chosen
 * instead.
 */
export function resolveNode<T extends Nameable>(
  text: string,
  nodes: readonly T[],
  spokenOf: "alive" | "dead" = "alive",
): T {
  const exact = nodes.filter((node) => node.name === text || node.handle === text || node.id === text);
  // Names are case-insensitive, as in DNS, but an exact match takes precedence.
  const lower = text.toLowerCase();
  const named =
    exact.length > 0
      ? exact
      : nodes.filter(({ name, handle }) => name.toLowerCase() === lower || handle?.toLowerCase() === lower);
  if (named.length === 1 && named[0]) return named[0];
  const meant = named.filter(({ alive }) => alive === (spokenOf === "alive"));
  if (meant.length === 1 && meant[0]) return meant[0];
  const prefix = text.startsWith(commonStart) ? text.slice(commonStart.length) : text;
  const matching =
    named.length > 1
      ? named
      : prefix.length >= shortestPrefix
        ? nodes.filter((node) => node.id.slice(commonStart.length).startsWith(prefix))
        : [];
  if (matching.length === 1 && matching[0]) return matching[0];
  if (matching.length === 0) {
    const near = closest(
      text,
      nodes.map(({ name }) => name),
    );
    const hint = near === undefined ? "" : `; did you mean ${near}?`;
    throw new MicrocephError("NOT_FOUND", `no node matches "${text}"${hint}`, { data: { node: text } });
  }
  const candidates = matching.map((node) => ({ id: node.id, name: node.name }));
  const list = candidates.map(({ id, name }) => `${name} ${id}`).join(", ");
  throw new MicrocephError("AMBIGUOUS_NODE", `"${text}" matches ${matching.length} nodes: ${list}`, {
    data: { node: text, candidates },
  });
}
