import { readFile, writeFile } from "node:fs/promises";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { isOsdId, type OsdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { runProgram } from "#process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { isCephKey, osdCapabilities } from "../config/keyring.ts";
import { askAdminSocket } from "./admin-socket.ts";
import { isRefusal, tolerate } from "./arguments.ts";
import { type CephClientDeps, type CephClientOptions, CephRunner, processDeadlineMs } from "./ceph-runner.ts";
import type {
  CallOptions,
  CephCommands,
  CephHealth,
  CephStatus,
  ConfigEntry,
  CrushRule,
  MdsStat,
  MgrStat,
  MonMap,
  MonStatus,
  NewOsd,
  NewPool,
  OsdDump,
  OsdTree,
  OsdUsage,
  PlacementGroup,
  Pool,
  QuorumStatus,
} from "./commands.ts";
import { withExactWeights, withRule } from "./crush-source.ts";
import { awaitReport } from "./manager-report.ts";
import { OsdIds } from "./osd-ids.ts";
import {
  crushRulesSchema,
  crushVersionSchema,
  groupsOfOsdSchema,
  okToStopSchema,
  osdDfSchema,
  osdDumpSchema,
  osdNewSchema,
  osdStatSchema,
  osdTreeSchema,
  placementGroupsSchema,
  poolsSchema,
  poolUsageSchema,
  safeToDestroySchema,
  tunablesSchema,
} from "./osd-schemas.ts";
import { monMapSchema, parseAnswer, parseMonStatus } from "./schemas.ts";
import { servedWithout } from "./served-without.ts";
import {
  authEntrySchema,
  configDumpSchema,
  configuredFor,
  healthSchema,
  mdsStatSchema,
  mgrStatSchema,
  quorumStatusSchema,
  statusSchema,
} from "./status-schemas.ts";

/** How the client reaches Ceph. */
type CommandRunner = Pick<CephRunner, keyof CephRunner>;

/** `CephCommands` on a real cluster, as client.admin. */
export class CephClient implements CephCommands {
  readonly #paths: CephPaths;
  readonly #runProgram: typeof runProgram;
  readonly #ceph: CommandRunner;
  readonly #osdIds = new OsdIds();

  constructor(
    options: CephClientOptions,
    deps: CephClientDeps,
    runner: CommandRunner = new CephRunner(options, deps),
  ) {
    this.#paths = options.paths;
    this.#runProgram = deps.run;
    this.#ceph = runner;
  }

  stop(): Promise<void> {
    return this.#ceph.stop();
  }

  reconnect(): void {
    this.#ceph.reconnect();
  }

  run(command: readonly string[], options?: CallOptions): Promise<Json> {
    return this.#ceph.run(command, options);
  }

  runWithInput(command: readonly string[], input: string, options?: CallOptions): Promise<Json> {
    return this.#ceph.once(command, options, { args: ["-i", "-"], input, secrets: [input] });
  }

  async #read<T>(command: readonly string[], schema: z.ZodType<T>, options?: CallOptions): Promise<T> {
    return parseAnswer(command.join(" "), schema, await this.#ceph.read(command, options));
  }

  async monStatus(handle: string, options: CallOptions = {}): Promise<MonStatus> {
    const request = { prefix: "mon_status" };
    return parseMonStatus(await askAdminSocket(this.#paths.adminSocket("mon", handle), request, options));
  }

  quorumStatus(options?: CallOptions): Promise<QuorumStatus> {
    return this.#read(["quorum_status"], quorumStatusSchema, options);
  }

  monMap(options?: CallOptions): Promise<MonMap> {
    return this.#read(["mon", "dump"], monMapSchema, options);
  }

  async monRemove(name: string, options?: CallOptions): Promise<void> {
    await this.run(["mon", "remove", name], options);
  }

  health(options?: CallOptions): Promise<CephHealth> {
    return this.#read(["health"], healthSchema, options);
  }

  status(options?: CallOptions): Promise<CephStatus> {
    return this.#read(["status"], statusSchema, options);
  }

  awaitReport(options?: CallOptions): Promise<void> {
    return awaitReport(this, options);
  }

  mgrStat(options?: CallOptions): Promise<MgrStat> {
    return this.#read(["mgr", "stat"], mgrStatSchema, options);
  }

  mdsStat(options?: CallOptions): Promise<MdsStat> {
    return this.#read(["mds", "stat"], mdsStatSchema, options);
  }

  async osdNew(uuid: string, options: CallOptions & { readonly id?: OsdId } = {}): Promise<NewOsd> {
    const create = async (id: OsdId): Promise<OsdId> =>
      parseAnswer("osd new", osdNewSchema, await this.run(["osd", "new", uuid, String(id)], options));
    const osd = isOsdId(options.id)
      ? await create(options.id)
      : await this.#osdIds.register(uuid, { create, list: () => this.osdDump(options) });
    return { osd, key: await this.authGetOrCreate(`osd.${osd}`, osdCapabilities, options) };
  }

  osdStat(options?: CallOptions): Promise<{ readonly epoch: number }> {
    return this.#read(["osd", "stat"], osdStatSchema, options);
  }

  osdTree(options?: CallOptions): Promise<OsdTree> {
    return this.#read(["osd", "tree"], osdTreeSchema, options);
  }

  osdDf(options?: CallOptions): Promise<OsdUsage[]> {
    return this.#read(["osd", "df"], osdDfSchema, options);
  }

  async placementGroupsOf(osd: OsdId, options?: CallOptions): Promise<PlacementGroup[]> {
    const command = ["pg", "ls-by-osd", `osd.${osd}`];
    return parseAnswer("pg ls-by-osd", groupsOfOsdSchema, await this.#ceph.read(command, options));
  }

  async placementGroups(options?: CallOptions): Promise<PlacementGroup[]> {
    const command = ["pg", "dump", "pgs_brief"];
    return parseAnswer("pg dump", placementGroupsSchema, await this.#ceph.read(command, options));
  }

  /**
   * The result is taken from the reply's JSON, not from the command's success. With JSON output, the command succeeds
   * even for an OSD that holds data. With text output, it fails with EBUSY. (Both were seen with Ceph 16.)
   */
  async safeToDestroy(osd: OsdId, options?: CallOptions): Promise<boolean | null> {
    const reply = await orUnknown(this.#ceph.read(["osd", "safe-to-destroy", String(osd)], options));
    if (typeof reply === "boolean" || reply === null) return reply;
    return parseAnswer("osd safe-to-destroy", safeToDestroySchema(osd), reply);
  }

  /**
   * If Ceph answers that the OSDs can stop, that answer is verified against the OSD map, for two reasons. Ceph relies
   * on OSD reports that are a few seconds old. And Ceph 20.2 does not check a placement group unless the last OSD of
   * its acting set is the OSD that stops.
   */
  async okToStop(osds: readonly OsdId[], options?: CallOptions): Promise<boolean | null> {
    const reply = await orUnknown(this.#ceph.read(["osd", "ok-to-stop", ...osds.map(String)], options));
    if (typeof reply === "boolean" || reply === null) return reply;
    if (!parseAnswer("osd ok-to-stop", okToStopSchema, reply).ok_to_stop) return false;
    return servedWithout(osds, this, options);
  }

  osdDump(options?: CallOptions): Promise<OsdDump> {
    return this.#read(["osd", "dump"], osdDumpSchema, options);
  }

  crushRules(options?: CallOptions): Promise<CrushRule[]> {
    return this.#read(["osd", "crush", "rule", "dump"], crushRulesSchema, options);
  }

  async chooseTries(options?: CallOptions): Promise<number> {
    return (await this.#read(["osd", "crush", "show-tunables"], tunablesSchema, options)).choose_total_tries;
  }

  /** Ceph has no command that sets only this tunable, so the CRUSH map is read, edited and written back. */
  setChooseTries(tries: number, options?: CallOptions): Promise<void> {
    return this.#editCrushMap(options, (before, after, crushtool) =>
      crushtool("-i", before, "--set-choose-total-tries", String(tries), "-o", after),
    );
  }

  async createRuleFromSteps(name: string, steps: readonly string[], options?: CallOptions): Promise<number> {
    const find = async (): Promise<CrushRule | undefined> =>
      (await this.crushRules(options)).find((rule) => rule.name === name);
    const existing = await find();
    if (existing !== undefined) return existing.id;
    await this.editCrushSource((source) => withRule(source, name, "replicated", steps), options);
    const created = await find();
    if (created === undefined)
      throw new MicrocephError("CEPH_REFUSED", `Ceph did not add the CRUSH rule ${name}`);
    return created.id;
  }

  editCrushSource(edit: (source: string) => string, options?: CallOptions): Promise<void> {
    return this.#editCrushMap(options, async (before, after, crushtool) => {
      const source = `${before}.txt`;
      await crushtool("-d", before, "-o", source);
      await writeFile(source, edit(withExactWeights(await readFile(source, "utf8"))));
      await crushtool("-c", source, "-o", after);
    });
  }

  /** `edit` reads the current map from the file `before`, and writes the new map to the file `after`. */
  async #editCrushMap(
    options: CallOptions | undefined,
    edit: (before: string, after: string, crushtool: (...args: string[]) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const version = (await this.#read(["osd", "dump"], crushVersionSchema, options)).crush_version;
    const map = await this.#ceph.binary(["osd", "getcrushmap"], options);
    await withTemporaryFile(this.#paths.run, map, async (before) => {
      const after = `${before}.edited`;
      await edit(before, after, async (...args) => {
        await this.#runProgram("crushtool", args, { deadlineMs: options?.deadlineMs ?? processDeadlineMs });
      });
      // `version` is the version of the CRUSH map that was read. Ceph refuses the edited map if the cluster's map has
      // changed since, so that no concurrent change is overwritten.
      await this.#ceph.once(["osd", "setcrushmap", String(version)], options, { args: ["-i", after] });
    });
  }

  poolUsage(options?: CallOptions): Promise<ReadonlyMap<string, number>> {
    return this.#read(["df"], poolUsageSchema, options);
  }

  async createReplicatedRule(name: string, failureDomain: string, options?: CallOptions): Promise<number> {
    // Ceph reports success if a rule of this name exists, whatever that rule does, so the rule is checked afterwards.
    await this.run(["osd", "crush", "rule", "create-replicated", name, "default", failureDomain], options);
    const rule = (await this.crushRules(options)).find((each) => each.name === name);
    if (rule?.failureDomain !== failureDomain) {
      throw new MicrocephError(
        "CEPH_REFUSED",
        `the CRUSH rule ${name} does not have the failure domain ${failureDomain}`,
        {
          data: { errno: "EEXIST", rule: name, failureDomain: rule?.failureDomain ?? null },
        },
      );
    }
    return rule.id;
  }

  pools(options?: CallOptions): Promise<Pool[]> {
    return this.#read(["osd", "pool", "ls", "detail"], poolsSchema, options);
  }

  async setPool(
    pool: string,
    key: string,
    value: string,
    options: CallOptions & { readonly force?: boolean } = {},
  ): Promise<void> {
    const force = options.force === true ? ["--yes-i-really-mean-it"] : [];
    await this.run(["osd", "pool", "set", pool, key, value, ...force], options);
  }

  async createPool(pool: string, options: CallOptions & NewPool = {}): Promise<void> {
    const { pgNum, fixed, rule, size, erasureProfile } = options;
    const command = ["osd", "pool", "create", pool];
    if (pgNum !== undefined) command.push(String(pgNum), String(pgNum));
    command.push(...(erasureProfile === undefined ? ["replicated"] : ["erasure", erasureProfile]));
    if (rule !== undefined) command.push(rule);
    if (fixed === true) command.push("--autoscale_mode=off");
    else if (pgNum !== undefined) command.push(`--pg_num_min=${pgNum}`);
    await this.run(command, options);
    const isHidden = pool.startsWith(".");
    if (size === undefined && !isHidden) return;
    const find = async () => (await this.pools(options)).find(({ name }) => name === pool);
    let made = await find();
    if (made === undefined && isHidden) {
      // Since Ceph 18, a name with a leading dot needs this flag, which Ceph 16 rejects. Without the flag, Ceph
      // creates no pool and reports no error.
      await this.run([...command, "--yes-i-really-mean-it"], options);
      made = await find();
    }
    if (size === undefined) return;
    if (made && made.size !== size) await this.setPool(pool, "size", String(size), options);
  }

  async enableApplication(pool: string, application: string, options?: CallOptions): Promise<void> {
    await this.run(["osd", "pool", "application", "enable", pool, application], options);
  }

  async configSet(who: string, key: string, value: string, options?: CallOptions): Promise<void> {
    await this.run(["config", "set", who, key, value], options);
  }

  async configRemove(who: string, key: string, options?: CallOptions): Promise<void> {
    await this.run(["config", "rm", who, key], options);
  }

  configDump(options?: CallOptions): Promise<readonly ConfigEntry[]> {
    return this.#read(["config", "dump"], configDumpSchema, options);
  }

  async configGet(who: string, key: string, options?: CallOptions): Promise<string | undefined> {
    const entries = await this.configDump(options);
    return entries.find((each) => each.name === key && configuredFor(each) === who)?.value;
  }

  async authGetOrCreate(
    entity: string,
    capabilities: Readonly<Record<string, string>>,
    options?: CallOptions,
  ): Promise<string> {
    const pairs = Object.entries(capabilities).flat();
    const found = await this.run(["auth", "get-or-create", entity, ...pairs], options).catch(
      (error: unknown) => {
        // The entity exists with different capabilities. They are left unchanged, because an operator may have
        // chosen them.
        if (isRefusal(error, "EINVAL")) return this.run(["auth", "get", entity], options);
        throw error;
      },
    );
    const [entry] = parseAnswer("auth get", authEntrySchema, found);
    if (!isCephKey(entry?.key))
      throw new MicrocephError("CEPH_REFUSED", `Ceph returned no key for ${entity}`);
    return entry.key;
  }

  prepareUrgent(options?: CallOptions): Promise<void> {
    return this.#ceph.prepareUrgent(options);
  }

  async authRemove(entity: string, options?: CallOptions): Promise<void> {
    await this.run(["auth", "rm", entity], options);
  }

  async secret(key: string, options?: CallOptions): Promise<string | undefined> {
    // The secret is read by a separate `ceph` process, because the output of the long-lived process stays in memory
    // for a while.
    const value = await this.#ceph
      .once(["config-key", "get", key], options, { asText: true })
      .catch(tolerate("ENOENT"));
    return typeof value === "string" ? value : undefined;
  }

  async secrets(prefix: string, options?: CallOptions): Promise<ReadonlyMap<string, string>> {
    const reply = await this.#ceph.once(["config-key", "dump", prefix], options);
    return new Map(Object.entries(parseAnswer("config-key dump", z.record(z.string(), z.string()), reply)));
  }

  async setSecret(key: string, value: string, options?: CallOptions): Promise<void> {
    await this.runWithInput(["config-key", "set", key], value, options);
  }

  async removeSecret(key: string, options?: CallOptions): Promise<void> {
    await this.run(["config-key", "rm", key], options);
  }
}

/**
 * Converts Ceph's refusal of a yes-or-no query into an answer. Returns false ("no") for EBUSY, and null ("unknown") for
 * any other refusal.
 */
async function orUnknown(reply: Promise<Json>): Promise<Json> {
  try {
    return await reply;
  } catch (error) {
    if (isRefusal(error, "EBUSY")) return false;
    if (isMicrocephError(error, "CEPH_REFUSED")) return null;
    throw error;
  }
}
