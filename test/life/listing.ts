// Every setting and property of a cluster as one flat table, so that two listings can be compared key by key.
import { clientPools, machineOf, type Observation } from "./observation.ts";
import type { Owner } from "./owner.ts";

export type Listing = ReadonlyMap<string, string>;

/** The options of Ceph's configuration that the owner sets when the cluster is created. */
export const ownerOptions = { osd_max_trimming_pgs: "3", public_network: "" } as const;

const domains = ["osd", "host", "rack"];

export async function list(owner: Owner, seen: Observation): Promise<Listing> {
  const rows = new Map<string, unknown>();
  for (const { name, zone } of await owner.read<{ name: string; zone: string | null }[]>("zones")) {
    rows.set(`host.${name}.zone`, zone);
  }
  for (const row of await owner.read<{ node: string; configuredBytes: number | null }[]>("memory")) {
    rows.set(`host.${row.node}.budget`, row.configuredBytes);
  }
  for (const daemon of ["mon", "mgr", "mds"]) {
    const { wanted } = await owner.read<{ wanted: { targets: string[] } }>("counted", { daemon });
    for (const host of wanted.targets) rows.set(`host.${host}.pin.${daemon}`, true);
  }
  const settings = await owner.read<Record<string, string>>("settings");
  for (const handle of settings.voters?.split(",") ?? []) rows.set(`host.${machineOf(handle)}.voter`, true);
  for (const key of Object.keys(settings).filter((name) => name.startsWith("maintenance."))) {
    rows.set(`host.${machineOf(key.slice("maintenance.".length))}.maintenance`, true);
  }
  const options = await owner.world.ceph<{ name: string; value: string }[]>("config", "dump");
  for (const { name, value } of options) if (name in ownerOptions) rows.set(`option.${name}`, value);
  for (const { id, host, deviceClass, isEncrypted, hasDb } of seen.osds) {
    rows.set(`osd.${id}.host`, host).set(`osd.${id}.class`, deviceClass);
    rows.set(`osd.${id}.encrypted`, isEncrypted).set(`osd.${id}.db`, hasDb);
  }
  for (const { name, size, rule, deviceClass, domain } of clientPools(seen)) {
    rows.set(`size.${name}.`, size).set(`class.${name}.`, deviceClass).set(`layout.${name}.`, domain);
    if (!rule.startsWith("microceph_")) rows.set(`rule.${name}.`, rule);
  }
  return new Map(
    [...rows].flatMap(([key, value]) => (value === null ? [] : [[key, String(value)] as const])),
  );
}

/**
 * The differences that no announced prefix covers. The failure domains in `mayWiden` may grow unannounced, and
 * so may the copies of the pools for which `mayRise` holds.
 */
export function unannounced(
  before: Listing,
  after: Listing,
  {
    announced,
    mayWiden,
    mayRise,
  }: {
    readonly announced: readonly string[];
    readonly mayWiden: readonly string[];
    readonly mayRise: (pool: string) => boolean;
  },
): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) => {
    const [was, is] = [before.get(key), after.get(key)];
    if (was === is) return [];
    if (key.startsWith("size.") && Number(is) > Number(was) && mayRise(key.slice("size.".length, -1)))
      return [];
    const isLayout = key.startsWith("layout.") && was !== undefined && is !== undefined;
    const widens = isLayout && domains.indexOf(is) > domains.indexOf(was);
    // Consent to move data covers only a wider failure domain.
    const name = isLayout && !widens ? `narrower ${key}` : key;
    if ((widens && mayWiden.includes(was)) || announced.some((prefix) => name.startsWith(prefix))) return [];
    return [`${key} was ${was ?? "not set"}, and is now ${is ?? "not set"}`];
  });
}
