// The owner of a generated cluster: runs commands, and remembers what was asked for and what was accepted.
import type { RouteName } from "#features/routes.ts";
import { Holdings } from "./holdings.ts";
import { type Observation, observe } from "./observation.ts";
import { Refusal, Violation, type World } from "./world.ts";

/** A refusal with one of these codes is a fault of the product, and not an answer to the owner. */
const faultCodes = ["INTERNAL", "CEPH_REFUSED", "PROGRAM_FAILED", "DEADLINE_EXCEEDED"];

export interface DiskTraits {
  readonly units: number;
  readonly deviceClass: "hdd" | "ssd";
  readonly isEncrypted: boolean;
  readonly hasDb: boolean;
}

export class Owner {
  readonly world: World;
  /** What the owner did, for the report of a violation. */
  readonly history: string[] = [];
  readonly hosts: string[] = [];
  /** The zone in which each machine stands, whether or not the owner has told the cluster. */
  readonly locations = new Map<string, string>();
  /** The zones that the owner has set. */
  readonly zones = new Map<string, string>();
  readonly disks = new Map<number, DiskTraits>();
  /** The requests with which the pools and file systems were created, as amended since. */
  readonly pools = new Map<string, Record<string, unknown>>();
  readonly fileSystems: string[] = [];
  readonly holdings = new Holdings();
  /** Entries such as `mon n1`, with true for `enable` and false for `disable`. */
  readonly pins = new Map<string, boolean>();
  readonly off = new Set<string>();
  readonly inMaintenance = new Set<string>();
  readonly brokenOsds = new Set<number>();
  voters: string[] | null = null;
  level = "auto";
  /** True from the confirmation of fewer replicas until every placement group is whole again. */
  acceptsFewerCopies = false;
  /** True from the confirmed loss of a metadata server until every file system has one again. */
  acceptsOfflineFileSystem = false;
  /** True once the owner has agreed to a movement of data. Such a consent is valid for a day. */
  hasConsented = false;
  /** The prefixes of the keys in the listing that the present step may change. */
  announced: string[] = [];
  /** The routes of the commands that were accepted. */
  readonly accepted = new Set<RouteName>();
  mostHosts = 0;
  #joined = 0;

  constructor(world: World) {
    this.world = world;
    world.onStall = async () => {
      for (const osd of this.brokenOsds) world.simulator?.setDiskBroken(osd, false);
      this.brokenOsds.clear();
      await this.endFaults();
      await this.endMaintenances();
    };
  }

  /** The machines that are on. */
  get running(): string[] {
    return this.hosts.filter((host) => !this.off.has(host));
  }

  /** The machine on which the owner types commands. */
  get console(): string {
    return this.running[0] ?? "";
  }

  get hasFault(): boolean {
    return this.off.size + this.brokenOsds.size > 0;
  }

  see(): Promise<Observation> {
    return observe(this.world);
  }

  read<Reply>(route: RouteName, input: object = {}): Promise<Reply> {
    return this.world.request<Reply>(this.console, route, input);
  }

  /** Runs a command, which may change the `announces` if it is accepted. Returns null if it is refused. */
  async run<Reply = object>(
    route: RouteName,
    input: object,
    announces: readonly string[],
    host = this.console,
  ): Promise<Reply | null> {
    const line = this.history.push(`${host}: ${route} ${JSON.stringify(input)}`) - 1;
    try {
      const reply = await this.world.request<Reply>(host, route, input);
      this.announced.push(...announces);
      this.hasConsented ||= announces.includes("layout.");
      this.accepted.add(route);
      return reply;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // The owner may have disabled all managers but one, and switched its host off.
      const isExplained = this.hasFault && error.message.includes("no Ceph manager is active");
      if (faultCodes.includes(error.code) && !isExplained)
        throw new Violation("a command failed", error.message);
      this.history[line] += ` was refused: ${error.message}`;
      return null;
    }
  }

  async join(location: string): Promise<string> {
    this.#joined += 1;
    const host = `n${this.#joined}`;
    this.history.push(`${host} joins, and stands in zone ${location}`);
    this.mostHosts = Math.max(this.mostHosts, this.hosts.push(host));
    this.locations.set(host, location);
    this.announced.push(`host.${host}.`);
    await this.world.join(host);
    return host;
  }

  async setZone(host: string, zone: string | null, consent: boolean): Promise<boolean> {
    const announces = [`host.${host}.zone`, ...(consent ? ["layout."] : [])];
    if ((await this.run("setZone", { node: host, zone, consent }, announces)) === null) return false;
    if (zone === null) this.zones.delete(host);
    else this.zones.set(host, zone);
    if (zone !== null) this.locations.set(host, zone);
    return true;
  }

  async addDisk(host: string, disk: DiskTraits): Promise<void> {
    const before = (await this.see()).osds.map(({ id }) => id);
    const request = {
      path: [await this.world.installDisk(host, disk)],
      class: disk.deviceClass,
      ...(disk.isEncrypted ? { encrypt: true } : { without_encryption: true }),
      ...(disk.hasDb && { dbdev: await this.world.installDisk(host, { units: 1 }) }),
    };
    // The first disk of another class restricts the existing pools to their present class, and says so.
    type Report = { report: { error: string }[]; warnings?: string[] };
    const reply = await this.run<Report>("addDisks", request, [], host);
    const error = reply?.report[0]?.error ?? "";
    if (error.includes("[ZONE_NEEDED]")) this.history.push(`  was refused: ${error}`);
    else if (error !== "") throw new Violation("a command failed", error);
    if (reply?.warnings?.some((text) => text.includes("existing pools stay on")))
      this.announced.push("class.");
    for (const { id } of (await this.see()).osds.filter(({ id }) => !before.includes(id))) {
      this.disks.set(id, disk);
      this.announced.push(`osd.${id}.`);
    }
  }

  async setPower(host: string, isOn: boolean): Promise<void> {
    this.history.push(`${host} is switched ${isOn ? "on" : "off"}`);
    if (isOn) this.off.delete(host);
    else this.off.add(host);
    await this.world.setPower(host, isOn);
  }

  async endFaults(): Promise<void> {
    for (const host of [...this.off]) await this.setPower(host, true);
  }

  async endMaintenances(): Promise<void> {
    for (const node of [...this.inMaintenance]) {
      this.inMaintenance.delete(node);
      await this.run("maintenance", { node, status: "non-maintenance" }, [`host.${node}.maintenance`]);
    }
  }

  /** The machine is no longer a member, and everything that the owner set for it is gone. */
  forget(host: string): void {
    this.hosts.splice(this.hosts.indexOf(host), 1);
    for (const set of [this.off, this.inMaintenance, this.zones]) set.delete(host);
    for (const pin of this.pins.keys()) if (pin.endsWith(` ${host}`)) this.pins.delete(pin);
    this.voters = this.voters?.filter((voter) => voter !== host) ?? null;
  }
}
