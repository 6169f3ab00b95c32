import type { DiskFault } from "#scripts/lab/disk-faults.ts";
import { diskPath } from "#scripts/lab/node-disks.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { shutDownHost } from "#test/lab/support/host-shutdown.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import type { Random } from "#test/support/virtual-time.ts";

export const faultNames = [
  "power",
  "cable",
  "one-way",
  "loss",
  "pause",
  "clock",
  "full-disk",
  "all-off",
  "system-dead",
  "system-hang",
  "system-slow",
  "disk-dead",
  "disk-hang",
  "disk-slow",
  "disk-errors",
  "reboot",
] as const;
export type FaultName = (typeof faultNames)[number];

export interface Fault {
  readonly name: FaultName;
  readonly host: string;
  /** Who does not hear the host, for `one-way`. */
  readonly other: string;
  /** By how much its clock is set, for `clock`. */
  readonly offsetSeconds: number;
  readonly seconds: number;
  /** The host that loses power if `status` promises, while the fault lasts, that the cluster survives any host. */
  readonly cutDuring: string | null;
  /** The host that loses power as soon as `status` makes that promise again after the fault. */
  readonly cutAfter: string | null;
}

/** Ends a fault. */
export type Mend = () => Promise<unknown>;

/** Faults without end: each kind once in a random order, then again. */
export function* drawFaults(random: Random, names: readonly FaultName[]): Generator<Fault> {
  while (names.length > 0) {
    for (const left = new Set(names); left.size > 0;) {
      const name = random.pick([...left]);
      left.delete(name);
      const host = random.pick(trio);
      const others = trio.filter((one) => one !== host);
      yield {
        name,
        host,
        other: random.pick(others),
        offsetSeconds: random.whole(-86_400, 86_400),
        seconds: name === "all-off" ? 10 : random.whole(15, 30),
        cutDuring: name === "all-off" ? null : random.pick(others),
        cutAfter: random.chance(0.4) ? random.pick(trio) : null,
      };
    }
  }
}

/** The member that the fault does not touch. */
export function witnessOf({ host, other }: Fault): string {
  return trio.find((node) => node !== host && node !== other) ?? other;
}

/** Brings a fault about. */
export async function inflict(lab: Lab, fault: Fault): Promise<Mend> {
  const { host } = fault;
  const failDisk = async (disk: string, how: DiskFault): Promise<Mend> => {
    await lab.fault(host, disk, how);
    return () => lab.fault(host, disk, "none");
  };
  const [dataDisk = ""] = lab.hosts.node(host).record.disks.map(diskPath);
  switch (fault.name) {
    case "power":
      return powerOff(lab, [host]);
    case "reboot":
      await shutDownHost(lab, host);
      return () => lab.start(host);
    case "all-off":
      return powerOff(lab, trio);
    case "cable":
      await lab.cut(host);
      return () => lab.heal();
    case "one-way":
      await lab.cutOneWay(host, fault.other);
      return () => lab.heal();
    case "loss":
      await lab.loss(host, 10);
      return () => lab.heal();
    case "pause":
      await lab.pause(host);
      for (const program of ["ceph-mon", "ceph-osd", "ceph-mgr", "ceph-mds"]) await lab.pause(host, program);
      return () => lab.resume(host);
    case "clock":
      return stepClock(lab, host, fault.offsetSeconds);
    case "full-disk":
      await lab.fill(host);
      return () => lab.drain(host);
    case "system-dead":
      await lab.fault(host, "system", "dead");
      // After write errors, ext4 stays read-only until the host is restarted.
      return async () => (await powerOff(lab, [host]))();
    case "system-hang":
      return failDisk("system", "hang");
    case "system-slow":
      return failDisk("system", "slow-flushes 100 1500 30");
    case "disk-dead":
      return failDisk(dataDisk, "dead");
    case "disk-hang":
      return failDisk(dataDisk, "hang");
    case "disk-slow":
      return failDisk(dataDisk, "hard-disk");
    case "disk-errors": {
      const mend = await failDisk(dataDisk, `read-errors 0 ${Number.MAX_SAFE_INTEGER}`);
      // The soak's few blocks would otherwise all be read from memory.
      await lab.run(host, ["ceph", "tell", "osd.*", "cache", "drop"]).catch(() => undefined);
      return mend;
    }
  }
}

export async function powerOff(lab: Lab, hosts: readonly string[]): Promise<Mend> {
  await lab.cutPower(...hosts);
  return () => Promise.all(hosts.map((host) => lab.start(host)));
}

/** Only this run of the daemon has libfaketime, which slows it: it reads a file at each look at the clock. */
async function stepClock(lab: Lab, host: string, seconds: number): Promise<Mend> {
  await lab.kill(host, "daemon");
  await lab.hosts.up({ clock: true, bare: true });
  await lab.start(host);
  await lab.clock(host, seconds);
  return async () => {
    await lab.clock(host, 0);
    await lab.hosts.up({ clock: false, bare: true });
  };
}
