import type { MemberRef } from "#health/condition.ts";
import type { PermitBody, Scope } from "./contract.ts";

export interface HostFacts {
  readonly id: string;
  readonly name: string;
  readonly handle: string;
  readonly alive: boolean;
  readonly isVoter: boolean;
  /** True for a voter that is online but does not vote. */
  readonly isStoppedVoter: boolean;
  /** Who has put the host into maintenance; null if it is not in maintenance. */
  readonly maintainedBy: "operator" | "cluster" | null;
  readonly osds: readonly number[];
  readonly hungOsds: readonly number[];
}

/** The daemons within a scope. Monitors and voters have their host's handle as their name. */
export interface Parts {
  readonly osds: readonly number[];
  readonly monitors: readonly string[];
  readonly voters: readonly string[];
}

/** Something that counts as down, although Ceph may report it as up. */
export interface Absence extends Parts {
  readonly scope: Scope;
  /** A `permit` ends by itself. A `reservation` may last until the owner acts. A `fault` was not planned. */
  readonly kind: "permit" | "reservation" | "fault";
  /** A clause that explains the absence. */
  readonly reason: string;
  /** The member that the owner has put into maintenance, if that is the cause. */
  readonly maintained?: MemberRef;
}

/** What a request stops. A step that stops nothing can still need a whole cluster. */
export type Stopped = Scope | { readonly kind: "nothing" };

export function partsOf(scope: Stopped, hosts: readonly HostFacts[]): Parts {
  const named = "peer" in scope ? hosts.filter(({ id }) => id === scope.peer) : [];
  const whole = scope.kind === "host" ? named : [];
  return {
    osds: scope.kind === "osd" ? [scope.osd] : whole.flatMap(({ osds }) => osds),
    monitors: scope.kind === "mon" ? [scope.name] : whole.map(({ handle }) => handle),
    voters: named.flatMap(({ handle, isVoter }) => (isVoter ? handle : [])),
  };
}

export type Cause = Omit<Absence, keyof Parts>;

/** Everything that counts as down because of the hosts' states, of other holders' permits, or of `further` causes. */
export function listAbsences(
  hosts: readonly HostFacts[],
  permits: readonly PermitBody[],
  further: readonly Cause[] = [],
): Absence[] {
  const reserving = permits.filter(
    (permit) => !isCoveredByMaintenance(permit, hosts) && !awaitsSilentHost(permit, hosts),
  );
  return [...hosts.flatMap(causesOn), ...reserving.map((one) => causeOf(one, hosts)), ...further].map(
    (cause) => ({ ...cause, ...partsOf(cause.scope, hosts) }),
  );
}

/** Whether a permit is for a host whose maintenance has begun, so that the maintenance says all about it. */
export function isCoveredByMaintenance({ scope }: PermitBody, hosts: readonly HostFacts[]): boolean {
  return scope.kind === "host" && hosts.some(({ id, maintainedBy }) => id === scope.peer && maintainedBy);
}

/** A decision stays open while its host is silent. That host counts as down anyway, and the permit adds nothing. */
function awaitsSilentHost({ member, scope }: PermitBody, hosts: readonly HostFacts[]): boolean {
  const isIn = ({ id, osds }: HostFacts): boolean =>
    scope.kind === "osd" ? osds.includes(scope.osd) : "peer" in scope && scope.peer === id;
  return member === null && hosts.some((host) => !host.alive && isIn(host));
}

function causesOn({ id: peer, name, alive, isStoppedVoter, maintainedBy, hungOsds }: HostFacts): Cause[] {
  const causes = hungOsds.map(
    (osd): Cause => ({ scope: { kind: "osd", osd }, kind: "fault", reason: `the disk of osd.${osd} hangs` }),
  );
  if (isStoppedVoter)
    causes.push({ scope: { kind: "voter", peer }, kind: "fault", reason: `the voter ${name} does not vote` });
  const scope = { kind: "host", peer } as const;
  if (maintainedBy === "operator") {
    const reason = `${name} is in maintenance, and counts as off until the maintenance ends`;
    causes.push({ scope, kind: "reservation", reason, maintained: { id: peer, name } });
  } else if (maintainedBy === "cluster") {
    causes.push({ scope, kind: "permit", reason: `${name} is being updated, rebooted or shut down` });
  } else if (!alive) causes.push({ scope, kind: "fault", reason: `${name} does not answer` });
  return causes;
}

function causeOf({ holder, member, purpose, scope }: PermitBody, hosts: readonly HostFacts[]): Cause {
  const silent = hosts.find(({ id, alive }) => id === member && !alive);
  if (silent === undefined) return { scope, kind: "permit", reason: `${purpose} is in progress` };
  const reason = `${purpose} holds a permit, but ${silent.name} does not answer. Start ${silent.name}, or end the permit with \`microceph jobs cancel ${holder}\``;
  return { scope, kind: "reservation", reason };
}
