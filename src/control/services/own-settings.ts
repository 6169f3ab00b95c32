// A member's own settings are stored under its ID. When the cluster moves its daemon, the decision that deploys the
// successor names that ID in `settingsOf`. The daemon thus keeps its settings without a change of the desired state.

import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { DaemonBody } from "../decisions.ts";
import type { PlacementSpec, ServiceKind } from "./service-kind.ts";

/** The member whose own settings apply to the daemon on `peer`. `body` is that daemon's deployment, if it has one. */
export function settingsOwner<Spec extends PlacementSpec>(
  kind: Pick<ServiceKind<Spec>, "settingsOwners">,
  spec: Spec,
  peer: PeerId,
  body?: DaemonBody,
): PeerId {
  const inherited = body?.settingsOf;
  if (!isPeerId(inherited) || spec.targets.includes(peer)) return peer;
  const owners = kind.settingsOwners?.(spec) ?? [];
  return owners.includes(inherited) && !owners.includes(peer) ? inherited : peer;
}

/** The fingerprint of the configuration that the daemon on a member should have. */
export function desiredFingerprint(
  kind: ServiceKind,
  spec: PlacementSpec,
  peer: PeerId | null,
  body?: DaemonBody,
): string {
  const owner = peer === null ? undefined : settingsOwner(kind, spec, peer, body);
  return kind.fingerprint(kind.configFor(spec, peer, owner));
}

interface DesiredDaemon {
  readonly peer: PeerId;
  /** Undefined if the daemon is not deployed yet. */
  readonly body: DaemonBody | undefined;
}

/**
 * Whose settings each of the desired daemons uses. A daemon that the cluster adds takes the settings that no other
 * desired daemon uses, because their daemon is lost or is moving.
 */
export function assignSettings(
  kind: Pick<ServiceKind, "settingsOwners">,
  spec: PlacementSpec,
  daemons: readonly DesiredDaemon[],
): Map<PeerId, PeerId> {
  const owners = kind.settingsOwners?.(spec) ?? [];
  const assigned = new Map(daemons.map(({ peer, body }) => [peer, settingsOwner(kind, spec, peer, body)]));
  const used = new Set<string>(assigned.values());
  const vacant = owners.filter((owner) => !used.has(owner)) as PeerId[];
  for (const { peer, body } of daemons) {
    if (body === undefined && !spec.targets.includes(peer) && !owners.includes(peer))
      assigned.set(peer, vacant.shift() ?? peer);
  }
  return assigned;
}
