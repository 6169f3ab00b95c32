// Two histories that end with the same hosts and settings must end with the same protection.
import { protectionOf } from "./checks.ts";
import { clientPools, type Observation } from "./observation.ts";
import { Owner } from "./owner.ts";
import { heal } from "./repairs.ts";
import { Violation, type World } from "./world.ts";

/** Builds the same cluster in the most favourable order. Returns false if that cluster cannot be built. */
async function buildTwin(twin: Owner, owner: Owner, seen: Observation): Promise<boolean> {
  const names = new Map<string, string>();
  for (const host of owner.hosts) names.set(host, await twin.join(owner.locations.get(host) ?? "a"));
  const nameOf = (host: string): string => names.get(host) ?? "";
  for (const [host, zone] of owner.zones) await twin.setZone(nameOf(host), zone, true);
  await twin.world.settle();
  for (const { id, host } of seen.osds) {
    const disk = owner.disks.get(id);
    if (disk !== undefined) await twin.addDisk(nameOf(host), disk);
  }
  await twin.world.settle();
  if ((await twin.run("setFailureDomain", { level: owner.level, confirmDowngrade: true }, [])) === null) {
    if (owner.level !== "auto") return false;
  }
  for (const [pin, isEnabled] of owner.pins) {
    const [daemon, host = ""] = pin.split(" ");
    // A daemon can be disabled only where it runs.
    if (!isEnabled) await twin.run("enableCounted", { daemon, targets: [nameOf(host)] }, []);
    const route = isEnabled ? "enableCounted" : "disableCounted";
    if ((await twin.run(route, { daemon, targets: [nameOf(host)] }, [])) === null) return false;
    twin.pins.set(`${daemon} ${nameOf(host)}`, isEnabled);
  }
  await twin.world.settle();
  for (const { name, deviceClass, isErasure } of clientPools(seen)) {
    const request = owner.pools.get(name);
    if (request === undefined) continue;
    // The profile of an erasure-coded pool is a setting, but `auto` would choose another one for these hosts.
    const profile = isErasure && { erasure: erasureProfileOf(seen, name) };
    const fields = { ...request, ...profile, ...(deviceClass !== null && { class: deviceClass }) };
    if ((await twin.run("createPool", { name, ...fields }, [])) === null) return false;
  }
  for (const name of owner.fileSystems) {
    const deviceClass = seen.pools.find((pool) => pool.name === `cephfs.${name}.data`)?.deviceClass;
    const request = { name, ...(deviceClass && { class: deviceClass }) };
    if ((await twin.run("createFileSystem", request, [])) === null) return false;
    await twin.world.settle();
  }
  await heal(twin);
  return true;
}

function erasureProfileOf({ pools }: Observation, name: string): string {
  const pool = pools.find((one) => one.name === name);
  return `${pool?.dataShards}+${(pool?.size ?? 0) - (pool?.dataShards ?? 0)}`;
}

/** Throws if a new cluster with the owner's hosts, disks and settings survives a failure that the owner's does not. */
export async function compareWithNewCluster(
  owner: Owner,
  seen: Observation,
  newCluster: () => World,
): Promise<void> {
  const protection = protectionOf(owner, seen);
  const hasOwnChoices =
    owner.acceptsFewerCopies ||
    owner.voters !== null ||
    seen.pools.some(({ rule }) => rule.startsWith("own_"));
  const best = new Set(owner.zones.values()).size > 2 ? 2 : 1;
  if (hasOwnChoices || protection.length === best || owner.hosts.length < 3) return;
  const twin = new Owner(newCluster());
  if (!(await buildTwin(twin, owner, seen))) return;
  const missing = protectionOf(twin, await twin.see()).filter((failure) => !protection.includes(failure));
  if (missing.length === 0) return;
  const roles = `monitors on ${seen.monitors}, managers on ${seen.managers}, metadata servers on ${seen.metadataServers}`;
  const rules = seen.pools.map(({ name, rule, size }) => `${name}: ${rule}, ${size}`).join("; ");
  throw new Violation(
    "the history costs protection",
    `a new cluster with the same hosts survives the loss of ${missing.join(" and ")} (${roles}; ${rules})`,
  );
}
