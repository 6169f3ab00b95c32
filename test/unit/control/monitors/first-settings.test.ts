import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { firstSettings } from "#control/monitors/first-settings.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

async function configAfter(
  before: Readonly<Record<string, string>>,
  unknown = "",
): Promise<Record<string, string>> {
  const config = { ...before };
  const ceph: Pick<CephCommands, "createReplicatedRule" | "configGet" | "configSet"> = {
    createReplicatedRule: async () => 1,
    configGet: async (who, option) => config[`${who} ${option}`],
    configSet: async (who, option, value) => {
      if (option === unknown) throw new MicrocephError("CEPH_REFUSED", option, { data: { errno: "EINVAL" } });
      config[`${who} ${option}`] = value;
    },
  };
  await firstSettings(ceph as CephCommands, new AbortController().signal);
  return config;
}

it("has clients, and no monitor, try a silent peer every second", async () => {
  const backoffs = Object.entries(await configAfter({})).filter(([key]) => key.endsWith("ms_max_backoff"));
  expect(backoffs).toEqual([["client ms_max_backoff", "1"]]);
});

it("ends a round of hunting before a monitor that was found in it counts as silent", async () => {
  const config = await configAfter({});
  // Ceph's defaults: rounds of 3 s that grow tenfold.
  const longestRound = 3 * Number(config["global mon_client_hunt_interval_max_multiple"] ?? 10);
  expect(longestRound).toBeLessThan(Number(config["global mon_client_ping_timeout"]));
});

it("shortens the metadata journal, without an earlier warning than Ceph's default gives", async () => {
  const config = await configAfter({});
  const segments = Number(config["mds mds_log_max_segments"]);
  expect(segments).toBeLessThan(128);
  expect(segments * Number(config["mds mds_log_warn_factor"])).toBe(256);
});

it("leaves the speed of rebuilds alone on a Ceph whose scheduler reserves nothing for clients", async () => {
  expect(await configAfter({})).toHaveProperty(["global osd_max_backfills"], "3");
  const onCeph16 = await configAfter({}, "osd_mclock_override_recovery_settings");
  expect(onCeph16).not.toHaveProperty(["global osd_max_backfills"]);
});

it("keeps what is set already, and sets the rest", async () => {
  const users = { "global objecter_timeout": "30", "global osd_pool_default_crush_rule": "7" };
  expect(await configAfter(users)).toEqual({ ...(await configAfter({})), ...users });
});
