// Everything that an owner does to a generated cluster, and the faults that befall it.
import type { RouteName } from "#features/routes.ts";
import { pick, withOne } from "./choice.ts";
import { isServing } from "./holdings.ts";
import { clientPools, type Observation, outageWithout } from "./observation.ts";
import type { DiskTraits, Owner } from "./owner.ts";
import { heal } from "./repairs.ts";
import { Violation } from "./world.ts";

/** The random part of a step. Each operation maps it to the hosts, disks and pools that exist at that time. */
export interface Choice {
  readonly first: number;
  readonly second: number;
  /** The owner adds the command's confirming flag. */
  readonly confirms: boolean;
}

/** What kind of cluster a life is about. */
export interface Traits {
  /** 0 if the owner sets no zones. */
  readonly racks: number;
  readonly disksPerHost: number;
  readonly hasClasses: boolean;
  readonly hasDbDevices: boolean;
  readonly hasEncryption: boolean;
  /** The pools hold so much data that the leader moves none without consent. */
  readonly isFull: boolean;
  readonly mostHosts: number;
}

export interface Situation {
  readonly owner: Owner;
  readonly seen: Observation;
  readonly traits: Traits;
}

export interface Operation {
  readonly routes: readonly RouteName[];
  /** How often the operation is chosen while the cluster grows, and while it shrinks. */
  readonly weights: readonly [number, number];
  readonly isSimulatedOnly?: true;
  readonly isRealOnly?: true;
  /** Does nothing if the operation does not apply to the cluster as it is. */
  run(situation: Situation, choice: Choice): Promise<unknown>;
}

const gib = 2 ** 30;

function zoneFor({ racks }: Traits, number: number): string {
  return "abcde".charAt(number % Math.max(1, racks));
}

export function diskFor({ hasClasses, hasDbDevices, hasEncryption }: Traits, number: number): DiskTraits {
  return {
    units: 1 + (number % 5 === 4 ? 1 : 0),
    deviceClass: hasClasses && number % 3 === 2 ? "ssd" : "hdd",
    hasDb: hasDbDevices && number % 2 === 0,
    isEncrypted: hasEncryption && number % 4 < 3,
  };
}

/** An owner causes or risks one fault at a time, and only in a cluster that can bear it. */
function expendableHosts({ owner, seen }: Situation): string[] {
  if (owner.hasFault || owner.voters !== null) return [];
  return owner.hosts.filter((host) => outageWithout(seen, [host]) === null);
}

/** The flags with which the owner accepts that a removal costs protection. */
function consentTo(owner: Owner, { second, confirms }: Choice) {
  const keepsDomain = second % 2 === 0;
  return {
    flags: confirms ? { [keepsDomain ? "prohibit_crush_scaledown" : "confirm_crush_downgrade"]: true } : {},
    announces: confirms && !keepsDomain ? ["narrower layout."] : [],
    note: (): void => {
      owner.acceptsFewerCopies ||= confirms && keepsDomain;
    },
  };
}

function forgetDisks(owner: Owner, osds: readonly { readonly id: number }[]): void {
  for (const { id } of osds) {
    owner.announced.push(`osd.${id}.`);
    owner.disks.delete(id);
    owner.brokenOsds.delete(id);
  }
}

export async function createPool({ owner, traits }: Situation, name: string, fields: object): Promise<void> {
  const request = { application: "test", pg_num: 16, ...fields };
  const keys = ["size", "class", "layout"].map((kind) => `${kind}.${name}.`);
  // A pool with a class restricts the other pools to the default class, and says so.
  const announces = [...keys, ...(traits.hasClasses ? ["class."] : [])];
  if ((await owner.run("createPool", { name, ...request }, announces)) === null) return;
  owner.pools.set(name, request);
  if (traits.isFull) owner.world.simulator?.fill(name);
}

/** Erases the system of a machine. It joins again as a new member. Returns the ID of the former member. */
async function eraseAndRejoin(owner: Owner, host: string): Promise<string> {
  const former = owner.world.memberOf(host).id;
  await owner.setPower(host, false);
  await owner.world.eraseSystem(host);
  owner.history.push(`${host} is installed again`);
  owner.off.delete(host);
  await owner.world.join(host);
  return former;
}

/** Only disks prove which host a machine was. The settings of a host without disks must be reported as missing. */
async function expectReportOfLostSettings(
  { owner, seen }: Situation,
  hosts: readonly string[],
): Promise<void> {
  for (const host of hosts.filter((one) => !seen.osds.some((osd) => osd.host === one))) {
    const reported = await owner.world.reported(owner.console);
    const isReported = reported.some(
      ({ code, text }) => code === "SETTINGS_NOT_RESTORED" && text.includes(host),
    );
    if (!isReported) continue;
    owner.announced.push(`host.${host}.`);
    owner.zones.delete(host);
    for (const pin of owner.pins.keys()) if (pin.endsWith(` ${host}`)) owner.pins.delete(pin);
  }
}

export const operations = {
  /** A machine joins, and gets its zone before its disks, after them, or not at all. Some get no disk. */
  addHost: {
    routes: ["addDisks", "setZone"],
    weights: [14, 1],
    async run({ owner, traits }, { first, second, confirms }) {
      if (owner.hosts.length >= traits.mostHosts) return;
      const zone = zoneFor(traits, first);
      const host = await owner.join(zone);
      const order = traits.racks === 0 ? "never" : pick(["before", "after", "before", "never"], second);
      if (order === "before") await owner.setZone(host, zone, confirms);
      for (let count = second % 7 === 6 ? 0 : traits.disksPerHost; count > 0; count -= 1) {
        await owner.addDisk(host, diskFor(traits, first + count - 1));
      }
      if (order === "after") await owner.setZone(host, zone, confirms);
    },
  },
  addDisk: {
    routes: ["addDisks"],
    weights: [4, 1],
    run: ({ owner, traits }, { first, second }) =>
      withOne(owner.running, first, (host) => owner.addDisk(host, diskFor(traits, second))),
  },
  setZone: {
    routes: ["setZone"],
    weights: [4, 2],
    async run({ owner, traits }, { first, second, confirms }) {
      const zone = second % 6 === 5 ? null : zoneFor(traits, second);
      if (traits.racks > 0) await withOne(owner.hosts, first, (host) => owner.setZone(host, zone, confirms));
    },
  },
  removeDisk: {
    routes: ["removeDisk"],
    weights: [1, 5],
    run: ({ owner, seen }, choice) =>
      withOne(seen.osds, choice.first, async (osd) => {
        const { flags, announces, note } = consentTo(owner, choice);
        if ((await owner.run("removeDisk", { osdid: osd.id, ...flags }, announces)) === null) return;
        note();
        forgetDisks(owner, [osd]);
      }),
  },
  /** The new disk is in the same machine, or in any machine. */
  replaceDisk: {
    routes: ["replaceDisk", "confirmReplacement"],
    weights: [3, 3],
    run: ({ owner, seen }, { first, second, confirms }) =>
      withOne(seen.osds, first, async ({ id, host, isUp }) => {
        const target = (second % 2 === 0 ? host : pick(owner.running, second >> 1)) ?? host;
        if (owner.off.has(target) || owner.off.has(host)) return;
        const path = await owner.world.installDisk(target, owner.disks.get(id) ?? { units: 1 });
        const request = { osdid: id, path, add_first: false, confirm_no_redundancy: confirms };
        if ((await owner.run("replaceDisk", request, [`osd.${id}.host`], target)) === null) return;
        owner.brokenOsds.delete(id);
        const off = seen.osds.flatMap((osd) => (owner.inMaintenance.has(osd.host) ? osd.id : []));
        const blocks = (osds: number[]): string | null => outageWithout(seen, [], osds);
        if (isUp && blocks(off) === null && blocks([id, ...off]) !== null) {
          throw new Violation("maintenance is ignored", `without osd.${id}, ${blocks([id, ...off])}`);
        }
      }),
  },
  removeHost: {
    routes: ["removeMember"],
    weights: [1, 14],
    run: ({ owner, seen }, choice) =>
      withOne(owner.running, choice.first, async (host) => {
        const from = owner.running.find((other) => other !== host);
        // The removal would wait until the restriction allows another voter.
        if (from === undefined || owner.voters?.includes(host)) return;
        const { flags, announces, note } = consentTo(owner, choice);
        const request = { node: host, ...flags };
        if ((await owner.run("removeMember", request, [`host.${host}.`, ...announces], from)) === null)
          return;
        note();
        owner.forget(host);
        forgetDisks(
          owner,
          seen.osds.filter((osd) => osd.host === host),
        );
      }),
  },
  loseHost: {
    routes: ["removeMember"],
    weights: [1, 3],
    run: (situation, { first }) =>
      withOne(expendableHosts(situation), first, async (host) => {
        const { owner, seen } = situation;
        await owner.setPower(host, false);
        const remove = (node: string) => owner.run("removeMember", { node, dead: true }, [`host.${host}.`]);
        if ((await remove(host)) === null) {
          // Soon after the removal of a namesake, the refusal names the ID to use.
          const id = /remove (\S+) --dead` \[AMBIGUOUS_NODE/.exec(owner.history.at(-1) ?? "")?.[1];
          if (id === undefined || (await remove(id)) === null)
            throw new Violation("a command failed", "the removal of a dead host was refused");
        }
        owner.acceptsFewerCopies = true;
        owner.acceptsOfflineFileSystem = true;
        owner.forget(host);
        forgetDisks(
          owner,
          seen.osds.filter((osd) => osd.host === host),
        );
      }),
  },
  reinstallHost: {
    routes: ["adoptDisks", "removeMember"],
    weights: [3, 2],
    run: (situation, { first }) =>
      withOne(expendableHosts(situation), first, async (host) => {
        const { owner } = situation;
        const former = await eraseAndRejoin(owner, host);
        await owner.run("adoptDisks", {}, [], host);
        await expectReportOfLostSettings(situation, [host]);
        await owner.run("removeMember", { node: former, dead: true }, [`host.${host}.maintenance`]);
        owner.inMaintenance.delete(host);
      }),
  },
  /** Every system is lost, and only the disks and a backup remain. */
  restoreCluster: {
    routes: ["backup", "restore", "rebuildMonitors", "adoptDisks", "removeMember"],
    weights: [1, 1],
    isSimulatedOnly: true,
    async run(situation) {
      const { owner, traits, seen } = situation;
      const { world, hosts } = owner;
      // The keys of encrypted OSDs are on the monitors, so such a cluster is recovered in several passes.
      if (owner.hasFault || traits.hasEncryption || seen.osds.length === 0) return;
      const formers = hosts.map((host) => world.memberOf(host).id);
      owner.history.push("every system is erased, and the backup is restored");
      for (const host of hosts) await world.setPower(host, false);
      for (const host of hosts) await world.eraseSystem(host);
      await world.simulator?.restoreOn(owner.console);
      for (const host of hosts.slice(1)) await world.join(host);
      for (const host of hosts) await owner.run("adoptDisks", { without_monitors: true }, [], host);
      await world.simulator?.rebuildMonitors();
      await expectReportOfLostSettings(situation, hosts);
      for (const node of formers) await owner.run("removeMember", { node, dead: true }, []);
      owner.announced.push(...hosts.map((host) => `host.${host}.maintenance`));
      owner.inMaintenance.clear();
      if (owner.voters === null) return;
      await world.settle();
      if ((await world.reported(owner.console)).some(({ code }) => code === "VOTERS_NOT_RESTORED")) {
        const value = owner.voters.map((host) => world.memberOf(host).handle).join();
        await owner.run("setSetting", { key: "voters", value }, []);
      }
    },
  },
  switchPower: {
    routes: [],
    weights: [3, 3],
    async run(situation, { first }) {
      const { owner } = situation;
      if (owner.off.size > 0) await owner.endFaults();
      else await withOne(expendableHosts(situation), first, (host) => owner.setPower(host, false));
    },
  },
  breakDisk: {
    routes: [],
    weights: [1, 1],
    isSimulatedOnly: true,
    async run({ owner, seen }, { first }) {
      const expendable = seen.osds.filter(
        ({ id }) => !owner.hasFault && outageWithout(seen, [], [id]) === null,
      );
      await withOne(expendable, first, async ({ id }) => {
        owner.history.push(`the disk of osd.${id} breaks`);
        owner.brokenOsds.add(id);
        owner.world.simulator?.setDiskBroken(id, true);
      });
    },
  },
  /** Long enough for the roles of an offline host to move, and for Ceph to mark its OSDs out. */
  wait: {
    routes: [],
    weights: [1, 1],
    isSimulatedOnly: true,
    async run({ owner }) {
      owner.history.push("a quarter of an hour passes");
      await owner.world.simulator?.passMinutes(15);
    },
  },
  switchMaintenance: {
    routes: ["maintenance"],
    weights: [3, 3],
    run: ({ owner }, { first }) =>
      withOne(
        owner.inMaintenance.size > 0 ? [...owner.inMaintenance] : owner.running,
        first,
        async (node) => {
          const enters = !owner.inMaintenance.has(node);
          const request = { node, status: enters ? "maintenance" : "non-maintenance" };
          const report = await owner.run<{ done: boolean }>("maintenance", request, [
            `host.${node}.maintenance`,
          ]);
          if (report?.done && enters) owner.inMaintenance.add(node);
          if (report?.done && !enters) owner.inMaintenance.delete(node);
        },
      ),
  },
  createPool: {
    routes: ["createPool"],
    weights: [3, 1],
    async run(situation, { first }) {
      const { owner, traits } = situation;
      const kinds = [{}, { erasure: "auto" }, { size: 2 }, traits.hasClasses ? { class: "ssd" } : {}];
      if (owner.pools.size < 4)
        await createPool(situation, `pool${owner.history.length}`, pick(kinds, first) ?? {});
    },
  },
  /** The owner moves a pool to a rule of their own, with Ceph's commands. */
  useOwnRule: {
    routes: [],
    weights: [1, 0],
    async run({ owner, seen }, { first }) {
      const pools = clientPools(seen).filter(({ rule }) => /^microceph_auto_(host|rack)$/.test(rule));
      await withOne(pools, first, async ({ name, domain, deviceClass }) => {
        const rule = `own_${domain}_${deviceClass ?? "any"}`;
        owner.history.push(`pool ${name} gets the owner's rule ${rule}`);
        const scope = ["default", domain, ...(deviceClass === null ? [] : [deviceClass])];
        await owner.world.ceph("osd", "crush", "rule", "create-replicated", rule, ...scope);
        await owner.world.ceph("osd", "pool", "set", name, "crush_rule", rule);
        owner.announced.push(`rule.${name}.`);
      });
    },
  },
  removePool: {
    routes: ["removePool"],
    weights: [0, 2],
    run: ({ owner, seen }, { first }) =>
      withOne([...owner.pools.keys()].slice(1), first, async (pool) => {
        const announces = ["size", "class", "layout", "rule"].map((kind) => `${kind}.${pool}.`);
        if (await owner.run("removePool", { pool, confirmed: true }, announces)) {
          owner.pools.delete(pool);
          return owner.holdings.forgetPool(pool);
        }
        const [dependents, refusal = ""] = [owner.holdings.dependentsOf(pool), owner.history.at(-1)];
        const isExplained = dependents.length > 0 && dependents.every((spec) => refusal.includes(spec));
        if (!isExplained && isServing(owner, seen))
          throw new Violation("a refusal does not name its reason", `the pool is needed by [${dependents}]`);
      }),
  },
  setReplicas: {
    routes: ["setReplicas"],
    weights: [1, 2],
    run: ({ owner, seen }, { first, second }) =>
      withOne(
        seen.pools.filter(({ name, isErasure }) => owner.pools.has(name) && !isErasure),
        first,
        async ({ name }) => {
          const size = 2 + (second % 3);
          const announces = [`size.${name}.`, `layout.${name}.`, `narrower layout.${name}.`];
          if ((await owner.run("setReplicas", { pools: [name], size }, announces)) === null) return;
          owner.pools.set(name, { ...owner.pools.get(name), size });
        },
      ),
  },
  setPoolClass: {
    routes: ["setPoolClass"],
    weights: [1, 1],
    run: ({ owner, traits }, { first, second, confirms }) =>
      withOne(traits.hasClasses ? [...owner.pools.keys()] : [], first, (pool) => {
        const request = { pools: [pool], class: pick(["hdd", "ssd"], second), consent: confirms };
        return owner.run("setPoolClass", request, [
          "class.",
          "layout.",
          `narrower layout.${pool}.`,
          `rule.${pool}.`,
        ]);
      }),
  },
  setDiskClass: {
    routes: ["setDiskClass"],
    weights: [1, 1],
    run: ({ owner, seen, traits }, { first, confirms }) =>
      withOne(traits.hasClasses ? seen.osds : [], first, async ({ id, deviceClass: was }) => {
        const [disk, deviceClass] = [owner.disks.get(id), was === "hdd" ? "ssd" : "hdd"] as const;
        const request = { osds: [id], class: deviceClass, consent: confirms };
        const reply = await owner.run("setDiskClass", request, [`osd.${id}.class`, "class."]);
        if (reply !== null && disk !== undefined) owner.disks.set(id, { ...disk, deviceClass });
      }),
  },
  setFailureDomain: {
    routes: ["setFailureDomain"],
    weights: [1, 2],
    async run({ owner }, { first, confirms }) {
      const level = pick(["auto", "host", "rack", "auto", "osd"], first) ?? "auto";
      const request = { level, consent: confirms, confirmDowngrade: confirms };
      const announces = confirms ? ["layout.", "narrower layout."] : [];
      if ((await owner.run("setFailureDomain", request, announces)) !== null) owner.level = level;
    },
  },
  createFileSystem: {
    routes: ["createFileSystem"],
    weights: [3, 1],
    async run({ owner, traits }) {
      const name = `fs${owner.history.length}`;
      const keys = ["size", "class", "layout"].map((kind) => `${kind}.cephfs.${name}.`);
      if (owner.fileSystems.length >= 4) return;
      const reply = await owner.run("createFileSystem", { name }, [
        ...keys,
        ...(traits.hasClasses ? ["class."] : []),
      ]);
      if (reply === null) return;
      owner.fileSystems.push(name);
      if (traits.isFull) owner.world.simulator?.fill(`cephfs.${name}.data`);
    },
  },
  removeFileSystem: {
    routes: ["removeFileSystem"],
    weights: [0, 1],
    run: ({ owner }, { first }) =>
      withOne(owner.fileSystems, first, async (name) => {
        const announces = ["size", "class", "layout", "rule"].map((kind) => `${kind}.cephfs.${name}.`);
        if ((await owner.run("removeFileSystem", { name, confirmed: true }, announces)) === null) return;
        owner.fileSystems.splice(owner.fileSystems.indexOf(name), 1);
        owner.holdings.policies.delete(`fs:${name}`);
      }),
  },
  pinDaemon: {
    routes: ["enableCounted", "disableCounted"],
    weights: [2, 2],
    run: ({ owner }, { first, second, confirms }) =>
      withOne(owner.hasFault ? [] : owner.hosts, first, async (host) => {
        const daemon = pick(["mon", "mds", "mgr"], second);
        const route = confirms ? "enableCounted" : "disableCounted";
        const reply = await owner.run(route, { daemon, targets: [host] }, [`host.${host}.pin.${daemon}`]);
        if (reply !== null) owner.pins.set(`${daemon} ${host}`, confirms);
      }),
  },
  migrate: {
    routes: ["migrate"],
    weights: [1, 1],
    run: ({ owner, seen }, { first, second }) =>
      withOne(owner.hasFault ? [] : seen.monitors, first, (source) =>
        withOne(
          owner.hosts.filter((host) => !seen.monitors.includes(host) && !owner.inMaintenance.has(host)),
          second,
          (destination) => owner.run("migrate", { source, destination }, []),
        ),
      ),
  },
  restrictVoters: {
    routes: ["setSetting", "resetSetting"],
    weights: [1, 1],
    async run({ owner, seen }) {
      const [voter] = seen.quorum;
      if (owner.hasFault || seen.monitors.length < 3) return;
      const announces = owner.hosts.map((host) => `host.${host}.voter`);
      const voters = owner.voters === null ? [...seen.monitors] : null;
      const value = voters?.map((host) => owner.world.memberOf(host).handle).join();
      const route = voters === null ? "resetSetting" : "setSetting";
      if (await owner.run(route, { key: "voters", ...(value && { value }) }, announces, voter))
        owner.voters = voters;
    },
  },
  setBudget: {
    routes: ["setMemoryBudget", "resetMemoryBudget"],
    weights: [2, 1],
    run: ({ owner }, { first, second }) =>
      withOne(owner.running, first, (host) =>
        second % 4 === 3
          ? owner.run("resetMemoryBudget", {}, [`host.${host}.budget`], host)
          : owner.run("setMemoryBudget", { bytes: 12 * gib }, [`host.${host}.budget`], host),
      ),
  },
  /** The owner ends all faults, and accepts every repair that `status` offers. */
  heal: {
    routes: ["convertPools"],
    weights: [3, 3],
    run: ({ owner }) => heal(owner),
  },
} satisfies Record<string, Operation>;

export type OperationName = keyof typeof operations;
