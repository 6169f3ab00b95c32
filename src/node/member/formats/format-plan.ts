import { MicrocephError } from "#errors/microceph-error.ts";
import { oldestFormat } from "#version/formats.ts";

/**
 * The name of the setting that holds back the switch to a new format. Its value is `auto`, or the number of the newest
 * format that the cluster may use.
 */
export const formatSetting = "format";

export interface FormatFacts {
  readonly inForce: number;
  /** The newest format that this member supports. */
  readonly newest: number;
  /** The value of the setting `format`, which limits the newest format that the cluster may use. */
  readonly hold: string | undefined;
  readonly members: readonly {
    readonly name: string;
    readonly isOnline: boolean;
    /** The newest format that the member supports, according to its published facts. */
    readonly format: number;
  }[];
  /** Whether a node is being admitted. Such a node has not yet published which formats it supports. */
  readonly isAdmitting: boolean;
}

export interface FormatPlan {
  /** The format that comes next; null if this member supports no newer one. */
  readonly next: number | null;
  /** The reasons why the cluster cannot switch to the format `next` now. */
  readonly obstacles: readonly string[];
}

/**
 * The newest format that the value `hold` of the setting `format` allows. An invalid value allows no switch.
 * That is the safe choice, because a switch to a newer format cannot be undone.
 */
export function formatLimit(hold: string | undefined): number {
  if (hold === undefined || hold === "auto") return Number.POSITIVE_INFINITY;
  return /^\d{1,9}$/.test(hold) ? Math.max(oldestFormat, Number(hold)) : oldestFormat;
}

/** Throws USAGE for a value of the setting that the cluster cannot apply. */
export function checkFormatSetting(value: string, inForce: number): void {
  if (value === "auto") return;
  if (!/^\d{1,9}$/.test(value)) {
    throw new MicrocephError(
      "USAGE",
      `${formatSetting} must be "auto" or the number of a format, not "${value.slice(0, 40)}"`,
      { hint: `To keep the current format, run \`microceph mesh setting set ${formatSetting} ${inForce}\`.` },
    );
  }
  if (Number(value) >= inForce) return;
  throw new MicrocephError(
    "USAGE",
    `the cluster already uses format ${inForce}, and cannot return to format ${value}`,
    { hint: `To delay later switches, run \`microceph mesh setting set ${formatSetting} ${inForce}\`.` },
  );
}

/**
 * Determines the next format, and what prevents the switch to it. The cluster advances one format at a time. An offline
 * member delays the switch, because that member may have been downgraded while it was offline.
 */
export function planFormat({ inForce, newest, hold, members, isAdmitting }: FormatFacts): FormatPlan {
  const next = inForce + 1;
  if (next > newest) return { next: null, obstacles: [] };
  const namesOf = (list: FormatFacts["members"]): string =>
    list
      .map(({ name }) => name)
      .sort()
      .join(", ");
  const older = members.filter(({ format }) => format < next);
  const offline = members.filter(({ format, isOnline }) => format >= next && !isOnline);
  const obstacles = [
    formatLimit(hold) < next &&
      `the setting ${formatSetting} delays the switch; to allow it, run: microceph mesh setting reset ${formatSetting}`,
    older.length > 0 && `MicroCeph Mesh must first be upgraded on ${namesOf(older)}`,
    offline.length > 0 && `every member must be online, but there is no answer from ${namesOf(offline)}`,
    isAdmitting && "a node is joining the cluster",
  ];
  return { next, obstacles: obstacles.filter((text) => text !== false) };
}

/** The format of a new cluster: the newest format that `--hold-format` allows and that all founding nodes support. */
export function foundingFormat(supported: readonly (number | undefined)[], hold: number | undefined): number {
  return Math.max(oldestFormat, Math.min(...supported.map((format) => format ?? 0), hold ?? Infinity));
}
