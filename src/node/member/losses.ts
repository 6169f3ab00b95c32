import { steadyMs, Uptimes } from "#ceph/plan/uptimes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { PresenceState } from "#mesh/presence/presence.ts";

/**
 * The settings for the grace periods: how many seconds a member may be offline before its monitor or its
 * services are replaced.
 */
export const graceSettings = { monitor: "grace.monitor", service: "grace.service" } as const;
export type Graced = keyof typeof graceSettings;

/** The default grace periods, in seconds. */
export const defaultGrace: Readonly<Record<Graced, number>> = { monitor: 600, service: 600 };
const shortest = 10;
const longest = 30 * 86_400;

/** The grace period in seconds. An invalid or out-of-range setting gives the default. */
export function graceOf(kind: Graced, text: string | undefined): number {
  const seconds = text !== undefined && /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
  return seconds >= shortest && seconds <= longest ? seconds : defaultGrace[kind];
}

/** Throws USAGE for an invalid value of a grace setting. Other settings are ignored. */
export function checkSetting(name: string, value: string): void {
  const kind = (Object.keys(graceSettings) as Graced[]).find((one) => graceSettings[one] === name);
  if (kind === undefined || graceOf(kind, value) === Number(value)) return;
  throw new MicrocephError(
    "USAGE",
    `${name} must be a whole number of seconds from ${shortest} to ${longest}, not "${value.slice(0, 40)}"`,
  );
}

export interface LossesDeps {
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  readonly setting: (name: string) => string | undefined;
}

/**
 * Tracks, from this node's point of view, which members have been offline for longer than the grace period, and which
 * monitors have been out of quorum for longer than the grace period. No absence is counted from before this daemon's
 * start, so a restart of the daemon never causes an early replacement.
 */
export class Losses {
  readonly #deps: LossesDeps;
  readonly #members = new Uptimes<PeerId>();
  readonly #monitors = new Uptimes<string>();

  constructor(deps: LossesDeps) {
    this.#deps = deps;
  }

  /** Call this whenever the members or their presence change. */
  noteMembers(members: Iterable<PeerId>, stateOf: (peer: PeerId) => PresenceState | undefined): void {
    const now = this.#deps.now();
    const known = new Set(members);
    this.#members.keepOnly(known);
    for (const peer of known) this.#members.note(peer, stateOf(peer) === "alive", now);
  }

  /** Call this after each poll of Ceph, with the monitors that the journal lists and those in quorum. */
  noteMonitors(decided: ReadonlySet<string>, quorum: readonly string[]): void {
    const now = this.#deps.now();
    this.#monitors.keepOnly(decided);
    for (const name of decided) this.#monitors.note(name, quorum.includes(name), now);
  }

  /**
   * Call this for each member in maintenance, after noting the members or the monitors. A return from a planned outage
   * counts at once. Otherwise the host would count as lost if its maintenance ended before it was steady.
   */
  noteMaintenance(peer: PeerId, monitor: string): void {
    this.#members.excuse(peer);
    this.#monitors.excuse(monitor);
  }

  isLost(peer: PeerId, kind: Graced): boolean {
    return this.#isOver(this.#members.absentFor(peer, this.#deps.now()), kind);
  }

  /** Whether a member has been online for long enough to replace a lost member. */
  isSteady(peer: PeerId): boolean {
    return this.#members.presentFor(peer, this.#deps.now()) >= steadyMs;
  }

  isMonitorLost(name: string): boolean {
    return this.#isOver(this.#monitors.absentFor(name, this.#deps.now()), "monitor");
  }

  /**
   * Whether a member or monitor that has been absent for `awayMs` has exceeded its grace period. The check for a
   * positive `awayMs` avoids reading the setting, because this method runs for every member in each planning round.
   */
  #isOver(awayMs: number, kind: Graced): boolean {
    return awayMs > 0 && awayMs >= graceOf(kind, this.#deps.setting(graceSettings[kind])) * 1000;
  }
}
