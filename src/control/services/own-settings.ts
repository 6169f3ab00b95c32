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

interface PlannedDaemon {
  readonly peer: PeerId;
  /** Undefined if the daemon is not deployed yet. */
  readonly body: DaemonBody | undefined;
}

/**
 * Maps each desired daemon to the member whose settings it uses. A new daemon inherits the settings of the daemon that it
 * replaces, which is either in `departing` or ran on a target that has left the cluster. If daemons are removed before
 * their successors start, `departing` is null, and a new daemon inherits any settings that no other daemon uses.
 */
export function assignSettings(
  kind: Pick<ServiceKind, "settingsOwners">,
  spec: PlacementSpec,
  daemons: readonly PlannedDaemon[],
  departing: readonly PlannedDaemon[] | null,
): Map<PeerId, PeerId> {
  const owners = kind.settingsOwners?.(spec) ?? [];
  const ownerOf = ({ peer, body }: PlannedDaemon): PeerId => settingsOwner(kind, spec, peer, body);
  const assigned = new Map(daemons.map((daemon) => [daemon.peer, ownerOf(daemon)]));
  const used = new Set<string>(assigned.values());
  const replaced = departing === null ? owners : [...departing.map(ownerOf), ...spec.targets];
  const vacant = owners.filter((owner) => replaced.includes(owner) && !used.has(owner)) as PeerId[];
  for (const { peer, body } of daemons) {
    if (body === undefined && !spec.targets.includes(peer) && !owners.includes(peer))
      assigned.set(peer, vacant.shift() ?? peer);
  }
  return assigned;
}

/** A service's desired state without the own settings of these members. */
export function withoutSettingsOf<Spec extends PlacementSpec>(
  { memberProperties = [] }: Pick<ServiceKind, "memberProperties">,
  spec: Spec,
  members: readonly string[],
): Spec {
  const entries = Object.entries(spec).flatMap(([name, value]) => {
    if (!memberProperties.includes(name)) return [[name, value]];
    const kept = Object.entries(value ?? {}).filter(([peer]) => !members.includes(peer));
    return kept.length === 0 ? [] : [[name, Object.fromEntries(kept)]];
  });
  return Object.fromEntries(entries) as Spec;
}
