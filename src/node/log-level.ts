import type { LogLevel } from "#api/contract/log-level.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";

/** MicroCeph's log levels, indexed by their numbers, each with the corresponding level of our logger. */
const levels = [
  { name: "panic", log: "fatal" },
  { name: "fatal", log: "fatal" },
  { name: "error", log: "error" },
  { name: "warning", log: "warn" },
  { name: "info", log: "info" },
  { name: "debug", log: "debug" },
  { name: "trace", log: "trace" },
] as const;
const storeKey = "log-level";

interface Deps {
  readonly log: { level: string };
  readonly store: { get(key: string): Json | undefined; put(key: string, value: Json): void };
}

export function getLogLevel({ log }: Pick<Deps, "log">): LogLevel {
  return {
    level: Math.max(
      0,
      levels.findLastIndex((one) => one.log === log.level),
    ),
  };
}

/** Sets the log level, and stores it for later starts of the daemon. Throws USAGE. */
export function setLogLevel({ log, store }: Deps, requested: string | number): LogLevel {
  const found = levels.findIndex(
    ({ name }, number) => name === requested || String(number) === String(requested),
  );
  const level = levels[found];
  if (level === undefined) {
    const names = levels.map(({ name }, number) => `${number} (${name})`).join(", ");
    throw new MicrocephError(
      "USAGE",
      `"${String(requested).slice(0, 20)}" is not a log level; use one of: ${names}`,
    );
  }
  log.level = level.log;
  store.put(storeKey, found);
  return { level: found };
}

/** Applies the stored log level, which takes precedence over the daemon's command line. */
export function restoreLogLevel({ log, store }: Deps): void {
  const level = levels[Number(store.get(storeKey) ?? Number.NaN)];
  if (level !== undefined) log.level = level.log;
}
