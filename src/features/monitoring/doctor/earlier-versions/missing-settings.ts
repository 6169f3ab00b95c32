import type { ConfigEntry } from "#ceph/command/commands.ts";
import { type FirstOption, firstSettingOf, isFirstSetting } from "#control/monitors/first-settings.ts";
import type { Condition } from "#health/condition.ts";
import { say, type Text } from "#health/text.ts";
import { settingsMissing } from "./findings.ts";

/** Options that work only together. They are listed in an order in which it is safe to stop after any of them. */
interface Group {
  readonly effect: Text;
  readonly options: readonly FirstOption[];
}

const failover: Group = {
  effect: say`clients notice a failed {host|node} late`,
  options: [
    "mon_client_hunt_interval_max_multiple",
    "mon_client_ping_interval",
    "mon_client_ping_timeout",
    "osd_pool_default_read_lease_ratio",
    "objecter_timeout",
    "objecter_tick_interval",
    "ms_max_backoff",
  ],
};
const rebuild: Group = {
  effect: say`a replaced hard disk is rebuilt slowly`,
  options: ["osd_mclock_override_recovery_settings", "osd_max_backfills"],
};
const journal: Group = {
  effect: say`shares on hard disks can pause for minutes after a failure`,
  options: ["mds_log_warn_factor", "mds_log_max_segments"],
};

interface Facts {
  readonly config: readonly ConfigEntry[];
  /** The options that the running Ceph release has. */
  readonly supported: readonly string[];
  readonly hasFileSystem: boolean;
}

/** Skips a group of settings if the owner has set one of them, because our defaults might not suit that choice. */
export function missingSettings({ config, supported, hasFileSystem }: Facts): Condition[] {
  return [failover, rebuild, ...(hasFileSystem ? [journal] : [])].flatMap(({ effect, options }) => {
    const present = config.filter(({ name }) => options.some((option) => option === name));
    const isTuned = present.some(({ section, name, value }) => !isFirstSetting(section, name, value));
    if (isTuned || !options.every((option) => supported.includes(option))) return [];
    const calls = options
      .filter((option) => !present.some(({ name }) => name === option))
      .map((option) => `config set ${firstSettingOf(option).join(" ")}`);
    return calls.length === 0 ? [] : settingsMissing.raise({ effect, calls });
  });
}
