import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { isRefusal } from "#ceph/command/arguments.ts";
import { configuredFor } from "#ceph/command/status-schemas.ts";
import { optionsOfCephConf } from "#ceph/config/ceph-conf.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  changeNetworks,
  checkNetworksChange,
  networksMemory,
  showNetworks,
} from "#features/cluster/networks/ceph-networks.ts";
import {
  publishClusterNetwork,
  publishedOption,
} from "#features/cluster/networks/publish-cluster-network.ts";
import { restartInTurn } from "#features/cluster/restarts/restart-in-turn.ts";
import { rollingKinds } from "#features/cluster/restarts/restart-turn.ts";
import { byteSize } from "#ids/byte-size.ts";
import { untilCephAnswers } from "#node/ceph-wait.ts";
import { begunMemory, defineJob } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { hideSecret } from "#node/secret-options.ts";
import {
  type ConfigReply,
  type ConfigRow,
  configChange,
  configEndpoints,
  type configReset,
} from "./contract.ts";
import { readersOf } from "./option-readers.ts";

const callTimeoutMs = 30_000;

export const configDump = z.array(
  z.object({ section: z.string(), name: z.string(), value: z.string(), mask: z.string().default("") }),
);
const scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const helpSchema = z.object({
  name: z.string(),
  type: z.string().default(""),
  desc: z.string().default(""),
  default: scalar.default(""),
  min: scalar.default(""),
  max: scalar.default(""),
  enum_values: z.array(z.string()).default([]),
  can_update_at_runtime: z.boolean().default(false),
});

type Change = Shape<typeof configChange>;
type Reset = Shape<typeof configReset>;

/**
 * MicroCeph treats this as an ordinary option. Here it is written to every ceph.conf, and decided together with the
 * public network.
 */
const clusterNetworkKey = "cluster_network";

/** The configured networks, as rows beside Ceph's own options. */
function networkRows(cluster: KnowsMembers & Pick<MemberContext, "addressesOf">): ConfigRow[] {
  const { publicNetwork, clusterNetwork } = showNetworks(cluster);
  return Object.entries({ public_network: publicNetwork, [clusterNetworkKey]: clusterNetwork }).flatMap(
    ([key, value]) => (value === null ? [] : [{ key, value, section: "global" }]),
  );
}

/** The options that are set in the monitors' database, with their sections. */
async function rowsOf(
  cluster: KnowsMembers & RunsCephCommands & Pick<MemberContext, "addressesOf">,
  signal: AbortSignal,
): Promise<ConfigRow[]> {
  const dump = await commandsOf(cluster).run(["config", "dump"], { deadlineMs: callTimeoutMs, signal });
  const rows = configDump
    .parse(dump)
    .map((one) => ({ key: one.name, value: one.value, section: configuredFor(one) }))
    .filter(({ key, section }) => key !== publishedOption.key || section !== publishedOption.section);
  return [...rows, ...networkRows(cluster)];
}

/** Lists the options. Secret values are hidden unless `withSecrets` is true. */
export async function listConfig(
  cluster: KnowsMembers & RunsCephCommands & Pick<MemberContext, "addressesOf">,
  signal: AbortSignal,
  withSecrets = false,
): Promise<ConfigRow[]> {
  return (await rowsOf(cluster, signal))
    .map((row) => (withSecrets ? row : { ...row, value: hideSecret(row.key, row.value) }))
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : a.section < b.section ? -1 : 1));
}

/** Throws NOT_FOUND for an option that this Ceph does not have. */
export const showOption: Handler<"configOption"> = async ({ key }, { cluster, signal }) => {
  const help = await helpOf(cluster, key, signal);
  const rows = (await rowsOf(cluster, signal)).filter((row) => row.key === key);
  return {
    key,
    type: help.type,
    description: help.desc,
    default: help.default,
    min: help.min,
    max: help.max,
    choices: help.enum_values,
    runtime: help.can_update_at_runtime,
    values: rows.map(({ section, value }) => ({ section, value })),
  };
};

async function helpOf(cluster: RunsCephCommands, key: string, signal: AbortSignal) {
  const call = { deadlineMs: callTimeoutMs, signal };
  try {
    return helpSchema.parse(await commandsOf(cluster).run(["config", "help", key], call));
  } catch (error) {
    if (!isRefusal(error, "ENOENT")) throw error;
    // The charm matches the error text that `ceph config set` would print.
    throw new MicrocephError(
      "NOT_FOUND",
      `Ceph has no option ${key} (Error EINVAL: unrecognized config option)`,
      { data: { key } },
    );
  }
}

/** Throws NOT_FOUND, SETTING_REFUSED. */
export async function checkConfig(
  cluster: MemberContext,
  { key, section, value }: Reset & Partial<Change>,
  signal: AbortSignal,
): Promise<void> {
  if (key === clusterNetworkKey) {
    checkNetworksChange(cluster, { clusterNetwork: value ?? null, skip_restart: false });
    return;
  }
  if (optionsOfCephConf.has(key)) {
    const hint = key === "public_network" ? " Use: microceph cluster network set" : "";
    throw new MicrocephError(
      "SETTING_REFUSED",
      `${key} cannot be set here, because microcephd writes it into every ceph.conf, and that file takes precedence.${hint}`,
      { data: { key } },
    );
  }
  await helpOf(cluster, key, signal);
  if (value === undefined || !recoveryOptions.test(key)) return;
  const queue = await helpOf(cluster, "osd_op_queue", signal);
  if (!isResetByMclock(section, await listConfig(cluster, signal), queue.default)) return;
  throw new MicrocephError(
    "SETTING_REFUSED",
    `OSDs that use the mClock scheduler would reset ${key}. Set ${overrideOption} to true first, or set osd_mclock_profile to high_recovery_ops instead.`,
    { data: { key } },
  );
}

/**
 * An OSD that uses the mClock scheduler removes these options from the monitors' database (Ceph's manual,
 * mclock-config-ref).
 */
const recoveryOptions = /^osd_(?:max_backfills|recovery_max_active(?:_hdd|_ssd)?)$/;
const overrideOption = "osd_mclock_override_recovery_settings";

/** Whether the OSDs of a section would remove such an option. */
export function isResetByMclock(section: string, rows: readonly ConfigRow[], defaultQueue: string): boolean {
  const set = (key: string): string | undefined =>
    [section, "osd", "global"]
      .map((each) => rows.find((row) => row.section === each && row.key === key)?.value)
      .find((each) => each !== undefined);
  return (set("osd_op_queue") ?? defaultQueue) === "mclock_scheduler" && set(overrideOption) !== "true";
}

/** The request of both commands. A value of null resets the option. */
const changeRequest = configChange.extend({ value: configChange.shape.value.nullable().default(null) });

/**
 * The job of `cluster config set` and `reset`. Ceph itself validates the value. Daemons that read the option only at
 * their start are restarted one at a time. Throws USAGE if Ceph rejects the value, and UPGRADE_BLOCKED.
 */
export const changeConfigJob = defineJob({
  kind: rollingKinds.config,
  request: changeRequest,
  result: configEndpoints.changeConfig.result,
  memory: z.union([networksMemory, begunMemory]),
  needs: "member",
  run: async ({ key, section, skip_restart, value: requested }, tools): Promise<ConfigReply> => {
    const { cluster } = tools;
    if (key === clusterNetworkKey) {
      const changed = await changeNetworks({ clusterNetwork: requested, skip_restart }, tools);
      await publishClusterNetwork(cluster, tools.signal);
      const { restarted, pending, clusterNetwork } = changed;
      return { key, section, value: clusterNetwork, restarted, pending };
    }
    await untilCephAnswers(cluster, tools);
    const ceph = commandsOf(cluster);
    const call = { deadlineMs: callTimeoutMs, signal: tools.signal };
    const { can_update_at_runtime: runtime, type } = await helpOf(cluster, key, tools.signal);
    const value = requested !== null && type === "size" ? sizeValue(requested) : requested;
    const before = await ceph.configGet(section, key, call);
    const isSame = value === null ? before === undefined : before === value;
    if (!isSame) {
      // If the job is interrupted after the change, its next run finds the value unchanged but must still restart the
      // daemons.
      tools.remember({ begun: true });
      tools.report(10, `${value === null ? "resetting" : "setting"} ${key} for ${section}`);
      if (value === null) await ceph.configRemove(section, key, call);
      else {
        await ceph.configSet(section, key, value, call).catch((error: unknown) => {
          if (!isRefusal(error, "EINVAL")) throw error;
          throw new MicrocephError("USAGE", error.message, { data: { key } });
        });
      }
    }
    const { services } = tools.daemon.kinds;
    const types = readersOf(key, section, services);
    const readsAtStart =
      types.length === 1 &&
      services.some(({ type, cephx }) => type === types[0] && cephx?.readsOptionsAtStart);
    const needed = (!runtime || readsAtStart) && (!isSame || tools.isResumed);
    const { restarted } =
      needed && !skip_restart ? await restartInTurn({ types, all: true }, tools) : { restarted: [] };
    return {
      key,
      section,
      value: value && hideSecret(key, value),
      restarted,
      pending: needed && skip_restart,
    };
  },
});

/** Converts a size to a form that Ceph accepts. Ceph rejects spaces, fractions, lowercase units and `GiB`. */
export function sizeValue(value: string): string {
  if (/^[-+]?[0-9]+(?:[KMGTPE][iB]?|B)?$/.test(value)) return value;
  return String(byteSize(value) ?? value);
}
