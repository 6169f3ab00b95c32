import { trio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import type { Random } from "../support/virtual-time.ts";

export const faultNames = [
  "power",
  "cable",
  "one-way",
  "loss",
  "pause",
  "clock",
  "full-disk",
  "all-off",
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
}

/** Faults without end: each kind once in a random order, then again. */
export function* drawFaults(random: Random, names: readonly FaultName[]): Generator<Fault> {
  while (names.length > 0) {
    for (const left = new Set(names); left.size > 0; ) {
      const name = random.pick([...left]);
      left.delete(name);
      const host = random.pick(trio);
      const other = random.pick(trio.filter((one) => one !== host));
      const seconds = name === "all-off" ? 10 : random.whole(15, 30);
      yield { name, host, other, offsetSeconds: random.whole(-86_400, 86_400), seconds };
    }
  }
}

/** Bring a fault about; the result ends it. `vip` is the gateways' virtual IP with its bits. */
export async function inflict(lab: Lab, fault: Fault, vip: string): Promise<() => Promise<unknown>> {
  const { host } = fault;
  switch (fault.name) {
    case "power":
      return powerOff(lab, [host], vip);
    case "all-off":
      return powerOff(lab, trio, vip);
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
  }
}

/** A lab host's kernel lives on: it must neither refuse connections, which tells Ceph at once, nor keep an address. */
async function powerOff(lab: Lab, hosts: readonly string[], vip: string): Promise<() => Promise<unknown>> {
  for (const host of hosts) await lab.cut(host);
  for (const host of hosts) {
    await lab.kill(host, "all");
    await lab.exec(host, ["ip", "address", "flush", "to", vip.replace(/\/\d+$/, "")]);
  }
  return async () => {
    await lab.heal();
    await Promise.all(hosts.map((host) => lab.start(host)));
  };
}

/** Only this run of the daemon has libfaketime, which slows it: it reads a file at each look at the clock. */
async function stepClock(lab: Lab, host: string, seconds: number): Promise<() => Promise<unknown>> {
  await lab.kill(host, "daemon");
  await lab.hosts.up({ clock: true, bare: true });
  await lab.start(host);
  await lab.clock(host, seconds);
  return async () => {
    await lab.clock(host, 0);
    await lab.hosts.up({ clock: false, bare: true });
  };
}
