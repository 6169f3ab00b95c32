import { durationInWords } from "#ids/duration.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { RuleState } from "#state/document/grace-period.ts";
import type { ShareSettings } from "./share-schema.ts";

type Bin = Pick<ShareSettings, "recycleSeconds" | "pendingRecycle">;

/** Stands for "nothing expires", because the stored time must be a number. */
export const unlimitedSeconds: number = 100 * 365 * 86_400;

/** How long the recycle bin keeps a file, in seconds. A bin that is turned off keeps its files for ever. */
export function binLifetimeOf({ recycleSeconds = unlimitedSeconds, pendingRecycle }: Bin): RuleState<number> {
  return { inForce: recycleSeconds, pending: pendingRecycle };
}

/** A bin that is turned off stays off. */
export function withBinLifetime<Settings extends Bin>(
  settings: Settings,
  { inForce, pending }: RuleState<number>,
): Settings {
  const result = { ...settings };
  delete result.pendingRecycle;
  if (result.recycleSeconds === undefined) return result;
  return { ...result, recycleSeconds: inForce, ...(pending && { pendingRecycle: pending }) };
}

/** The settings as they will be after the bin's grace period. */
export function afterBinGrace<Settings extends Bin>(settings: Settings): Settings {
  const { pendingRecycle: pending } = settings;
  return pending === undefined ? settings : withBinLifetime(settings, { inForce: pending.rule });
}

export function setBinCommand(name: string, seconds: number): string {
  const duration = durationInWords(1000 * seconds).replace(/ (\w)\w+$/, "$1");
  return `microceph share set ${shellWord(name)} --recycle-bin ${duration}`;
}
