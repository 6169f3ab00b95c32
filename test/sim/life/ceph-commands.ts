// The commands that change a simulated Ceph, and the product's own client connected to it.

import { randomBytes } from "node:crypto";
import { refusedError } from "#ceph/command/arguments.ts";
import { CephClient } from "#ceph/command/ceph-client.ts";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { bucketWeight, withBucket, withItem, withoutItem } from "#ceph/placement/crush-edit.ts";
import { replicatedSteps } from "#ceph/placement/crush-tree.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { compiled, sourceOf } from "#test/support/mixed-ceph.ts";
import { type Answers, answers } from "./ceph-answers.ts";
import type { CephState, SimPool } from "./ceph-state.ts";
import { mostGroups } from "./crush-runs.ts";
import type { SimGroup } from "./group.ts";
import type { SafetyWatch } from "./safety-watch.ts";

function refuse(errno: string): never {
  throw refusedError(["simulated"], { errno, message: "refused" });
}

const fieldsOf = (args: readonly string[]): Record<string, string> =>
  Object.fromEntries(args.filter((arg) => arg.includes("=")).map((arg) => arg.split("=")));
const osdOf = (ceph: CephState, id = "") => ceph.osds.get(Number(id.replace("osd.", ""))) ?? refuse("ENOENT");
const bucketOf = (ceph: CephState, name = "") => ceph.bucket(name) ?? refuse("ENOENT");
const poolOf = (ceph: CephState, name = ""): SimPool =>
  ceph.pools.find((pool) => pool.name === name) ?? refuse("ENOENT");
const ruleOf = (ceph: CephState, name = ""): number =>
  ceph.crush.rules.find((rule) => rule.name === name)?.id ?? refuse("ENOENT");
const key = makeCephKey(randomBytes, 0);
const ignored = (): null => null;

export function createPool(ceph: CephState, [name = "", ...args]: readonly string[]): void {
  if (ceph.pools.some((pool) => pool.name === name)) return;
  const option = (option: string): number =>
    Number(ceph.config.get(`global osd_pool_default_${option}`) ?? 0);
  const words = args.filter((word) => !word.startsWith("--"));
  const [kind, ...rest] = words.filter((word) => !/^\d+$/.test(word));
  const profile = kind === "erasure" ? (rest.shift() ?? "") : "";
  const [k, m] = [Number(ceph.profiles[profile]?.k), Number(ceph.profiles[profile]?.m)];
  const size = profile === "" ? option("size") || 3 : k + m;
  const minSize =
    profile === "" ? Math.min(size, option("min_size") || Math.ceil(size / 2)) : k + Math.min(1, m - 1);
  const rule = rest[0] === undefined ? option("crush_rule") : ruleOf(ceph, rest[0]);
  ceph.addPool({ name, profile, size, minSize, rule }, Math.min(mostGroups, Number(words[0]) || 1));
}

function destroy(ceph: CephState, id = ""): void {
  if (osdOf(ceph, id).isUp) refuse("EBUSY");
  ceph.erase(Number(id));
  Object.assign(osdOf(ceph, id), { isDestroyed: true, uuid: "00000000-0000-0000-0000-000000000000" });
}

function groupOf(ceph: CephState, pgid = ""): SimGroup {
  const [pool, index = ""] = pgid.split(".");
  return (
    ceph.pools.find(({ id }) => id === Number(pool))?.groups[Number.parseInt(index, 16)] ?? refuse("ENOENT")
  );
}

/** The output of `rados list-inconsistent-obj`; null if Ceph has discarded the result of the scrub. */
export function listInconsistent(ceph: CephState, pgid: string): string | null {
  const shards = groupOf(ceph, pgid).scrubErrors?.osds?.map((osd) => ({ osd, errors: ["read_error"] }));
  return shards === undefined ? null : JSON.stringify({ inconsistents: [{ shards }] });
}

const changes: Answers = {
  // An OSD scrubs and repairs only clean groups.
  "pg repair": (ceph, [pgid]) => {
    const group = groupOf(ceph, pgid);
    if (group.state.includes("clean")) Object.assign(group, { damaged: [], scrubErrors: null });
  },
  "osd new": (ceph, [uuid = "", id]) => {
    const former = ceph.osds.get(Number(id));
    if (former !== undefined && !former.isDestroyed && former.uuid !== uuid) refuse("EEXIST");
    if (former?.uuid === uuid) return { osdid: Number(id) };
    // Ceph gives a UUID no second ID (`OSDMonitor::validate_osd_create`).
    if (ceph.osds.values().some((osd) => osd.uuid === uuid && !osd.isDestroyed)) refuse("EEXIST");
    const empty = { isUp: false, isIn: true, isDestroyed: false, bytes: 0, isEncrypted: false, hasDb: false };
    ceph.osds.set(Number(id), { ...empty, uuid, downSince: Number.POSITIVE_INFINITY });
    return { osdid: Number(id) };
  },
  "osd down": (ceph, [id]) => Object.assign(osdOf(ceph, id), { isUp: false }),
  "osd destroy": (ceph, [id]) => destroy(ceph, id),
  "osd purge": (ceph, [id]) => {
    destroy(ceph, id);
    ceph.osds.delete(Number(id));
    const map = withoutItem(ceph.crush, Number(id));
    ceph.crush = { ...map, devices: map.devices.filter((device) => device.id !== Number(id)) };
  },
  "osd purge-new": (ceph, args) => changes["osd purge"]?.(ceph, args),
  "osd set-group": (ceph, [, name]) => ceph.noout.add(bucketOf(ceph, name).id),
  "osd unset-group": (ceph, [, name]) => ceph.noout.delete(bucketOf(ceph, name).id),
  "osd crush set-device-class": (ceph, [deviceClass = "", id]) => ceph.setClass(Number(id), deviceClass),
  "osd crush reweight": (ceph, [name = "", weight]) => {
    const id = Number(name.slice("osd.".length));
    ceph.crush = withItem(ceph.crush, ceph.parentOf(id)?.name ?? "", id, Number(weight) * 0x10000);
  },
  "osd crush add-bucket": (ceph, [name = "", type = "", ...location]) => {
    if (ceph.bucket(name) !== undefined) return;
    ceph.crush = withBucket(ceph.crush, name, type, "");
    if (location.length > 0) ceph.insert(bucketOf(ceph, name).id, 0, fieldsOf(location));
  },
  "osd crush move": (ceph, [name, ...location]) => {
    const bucket = bucketOf(ceph, name);
    const isThere = Object.values(fieldsOf(location))[0] === ceph.parentOf(bucket.id)?.name;
    if (!isThere) ceph.insert(bucket.id, bucketWeight(bucket), fieldsOf(location));
  },
  "osd crush rename-bucket": (ceph, [from, to = ""]) => {
    const renamed = bucketOf(ceph, from);
    if (ceph.bucket(to) !== undefined) refuse("EEXIST");
    const buckets = ceph.crush.buckets.map((bucket) =>
      bucket === renamed ? { ...bucket, name: to } : bucket,
    );
    ceph.crush = { ...ceph.crush, buckets };
  },
  "osd crush rm": (ceph, [name]) => {
    const { id, items } = bucketOf(ceph, name);
    if (items.length > 0) refuse("ENOTEMPTY");
    const map = withoutItem(ceph.crush, id);
    ceph.noout.delete(id);
    ceph.crush = { ...map, buckets: map.buckets.filter((bucket) => bucket.id !== id) };
  },
  "osd crush rule create-replicated": (ceph, [name = "", root, domain = "", deviceClass]) => {
    const { rules } = ceph.crush;
    if (rules.some((rule) => rule.name === name)) return;
    const [id, steps] = [
      Math.max(...rules.map((rule) => rule.id)) + 1,
      replicatedSteps(domain, deviceClass, root),
    ];
    ceph.crush = { ...ceph.crush, rules: [...rules, { id, name, type: "replicated", steps }] };
  },
  "osd erasure-code-profile set": (ceph, [name = "", ...fields]) =>
    Object.assign(ceph.profiles, { [name]: fieldsOf(fields) }),
  "osd pool create": createPool,
  "osd pool rm": (ceph, [name = ""]) => ceph.removePool(name),
  "osd pool delete": (ceph, [name = ""]) => ceph.removePool(name),
  "osd pool rename": (ceph, [from, name]) => Object.assign(poolOf(ceph, from), { name }),
  "osd pool set": (ceph, [name, option, value]) => {
    const pool = poolOf(ceph, name);
    if (option === "crush_rule") pool.rule = ruleOf(ceph, value);
    if (option === "size")
      Object.assign(pool, { size: Number(value), minSize: Math.ceil(Number(value) / 2) });
    if (option === "min_size") pool.minSize = Number(value);
  },
  "osd pool application enable": (ceph, [name, application = ""]) => {
    poolOf(ceph, name).applications[application] ??= {};
  },
  "osd pool application set": (ceph, [name, application = "", tag = "", value = ""]) =>
    Object.assign(poolOf(ceph, name).applications[application] ?? {}, { [tag]: value }),
  "osd pool application rm": (ceph, [name, application = "", tag = ""]) =>
    delete poolOf(ceph, name).applications[application]?.[tag],
  "fs new": (ceph, [name = "", metadata, data]) => {
    poolOf(ceph, metadata).applications.cephfs = { metadata: name };
    ceph.fileSystems.set(name, [poolOf(ceph, metadata).id, poolOf(ceph, data).id]);
  },
  "fs rm": (ceph, [name = ""]) => ceph.fileSystems.delete(name),
  "config set": (ceph, [section, name, value = ""]) => ceph.config.set(`${section} ${name}`, value),
  "config rm": (ceph, [section, name]) => ceph.config.delete(`${section} ${name}`),
  "config-key set": (ceph, [name = "", value = ""]) => ceph.keyStore.set(name, value),
  "config-key rm": (ceph, [name = ""]) => ceph.keyStore.delete(name),
  ...{ "fs fail": ignored, "mgr fail": ignored, "mds fail": ignored, "auth rm": ignored },
};

const reads: Answers = {
  ...answers,
  "config-key get": (ceph, [name = ""]) => ceph.keyStore.get(name) ?? refuse("ENOENT"),
  "fs get": ({ fileSystems }, [name = ""]) => (fileSystems.has(name) ? {} : refuse("ENOENT")),
  // The manager's snapshot schedules are not simulated. Without a known version of a manager, the leader adds none.
  ...{ versions: () => ({}), "fs snap-schedule status": () => [], "mgr module enable": ignored },
  "mgr module ls": () => ({ enabled_modules: [] }),
  "auth get-or-create": (_, [entity]) => [{ entity, key }],
};

/** Runs a command as `ceph -f json` does. A command that is not simulated is an error of the test. */
export function runCommand(ceph: CephState, words: readonly string[], watch?: SafetyWatch): Json {
  if (!ceph.hasQuorum) throw new MicrocephError("CEPH_UNREACHABLE", "the monitors have no quorum");
  for (let length = Math.min(4, words.length); length > 0; length -= 1) {
    const [prefix, args] = [words.slice(0, length).join(" "), words.slice(length)];
    if (prefix in reads) return reads[prefix]?.(ceph, args) as Json;
    if (!(prefix in changes)) continue;
    const change = (): unknown => {
      const result = changes[prefix]?.(ceph, args);
      ceph.epoch += 1;
      return result;
    };
    const answer = watch === undefined ? change() : watch.perform(`ran \`ceph ${words.join(" ")}\``, change);
    return prefix === "osd new" ? (answer as Json) : null;
  }
  const error = new Error(`\`ceph ${words.join(" ")}\` is not simulated`);
  watch?.fail(error);
  throw error;
}

/** The product's client, which parses the simulated answers as it parses Ceph's. */
export function clientOf(ceph: CephState, run: (words: readonly string[]) => Promise<Json>): CephClient {
  const client = new CephClient({ paths: {} } as never, {} as never, {
    ...{ read: run, run, stop: async () => undefined, reconnect: () => undefined },
    prepareUrgent: async () => undefined,
    once: (words, _options, how) => run(how?.input === undefined ? words : [...words, how.input]),
    binary: () => Promise.reject(new Error("binary maps are not simulated")),
  });
  client.editCrushSource = async (edit) => {
    const { rules, devices } = ceph.crush;
    const placed = devices.filter(({ deviceClass }) => deviceClass !== null);
    const { crush } = compiled(edit(compiled(sourceOf({ ...ceph.crush, devices: placed })).source));
    // The source omits the rules of a class without disks, which Ceph keeps.
    const omitted = rules.filter(
      ({ id, name }) => !crush.rules.some((rule) => rule.id === id || rule.name === name),
    );
    ceph.crush = { ...crush, rules: [...crush.rules, ...omitted] };
  };
  client.setChooseTries = async (tries) => {
    ceph.crush = { ...ceph.crush, tunables: { ...ceph.crush.tunables, choose_total_tries: tries } };
  };
  return client;
}
