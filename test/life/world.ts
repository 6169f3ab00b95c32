// What a generated life needs from a cluster. The simulator and the lab both provide it.
import type { RouteName } from "#features/routes.ts";

export interface NewDisk {
  /** Only the simulator has such disks. */
  readonly losesWrites?: boolean;
  /** The size in units that suit the world: one unit is the smallest disk. */
  readonly units: number;
}

export interface Member {
  readonly id: string;
  readonly handle: string;
}

/** A coded error of the product. */
export class Refusal extends Error {
  readonly code: string;
  readonly hint: string | undefined;

  constructor(code: string, message: string, hint?: string) {
    super(`${message} [${code}]`);
    this.hint = hint;
    this.code = code;
  }
}

/** Something that must always hold does not. `rule` names the kind of violation. */
export class Violation extends Error {
  readonly rule: string;

  constructor(rule: string, message: string) {
    super(`${rule}: ${message}`);
    this.rule = rule;
  }
}

export interface Report {
  readonly code: string;
  readonly severity: string;
  readonly text: string;
}

/** What the owner has accepted or was promised in a busy period. */
export interface Consents {
  /** Allows an interruption that a cluster without any fault cannot avoid. */
  acceptsDowntime: boolean;
  /** The OSDs that the owner has tried to stop with `disk stop`, which is obeyed without a check. */
  readonly stopped: Set<number>;
  /** The OSDs whose copies the owner has given up. */
  readonly givenUp: Set<number>;
  /** The hosts that the owner may unplug at any moment, with their OSDs. */
  readonly inMaintenance: Map<string, readonly number[]>;
}

export interface Timeouts {
  readonly to: "Ceph" | "members";
  /** On average, one of this many calls times out. */
  readonly oneIn: number;
  readonly seconds: number;
  readonly seed: number;
}

/** Controls a simulated cluster while its work takes time. Each action of the product is checked as it happens. */
export interface Timeline {
  /** Sends a request without letting time pass. Settles like `World.request`, once enough time has passed. */
  submit(host: string, route: RouteName, input: object): Promise<unknown>;
  pass(seconds: number): Promise<void>;
  /** Lets time pass until all work has ended or stalls. Returns the work that is left, with what it waits for. */
  finishWork(): Promise<string[]>;
  /** The IDs of the jobs that are running on a machine. */
  jobsOn(host: string): string[];
  /** Installs a disk with a file system beside a similar disk that must be kept. Returns a path such as `/dev/sdb`. */
  installUsedDisk(host: string, disk: NewDisk, hasSerial: boolean): string;
  /** The machine loses power for a while, and its disks have other names afterwards. */
  reboot(host: string, seconds: number): void;
  /** Kills `microcephd`, which starts again at once. */
  killDaemon(host: string): void;
  crashOsd(osd: number, seconds: number): void;
  /** Returns false, and does nothing, if that would lose data. */
  breakDisk(osd: number): boolean;
  /** A scrub finds a damaged copy on this OSD in each pool that has redundancy. */
  damageCopies(osd: number): void;
  setTimeouts(timeouts: Timeouts | null): void;
  isUp(osd: number): boolean;
  hasDamage(): boolean;
  /** The OSDs that are down and will stay down, with the cause. */
  downOsds(): Map<number, "broken" | "stopped" | "erased">;
  /** Data moves at once again. */
  end(): void;
}

export interface World {
  /** False in the lab, which has no dm-crypt, no large amounts of data, and no way to skip time. */
  readonly isSimulated: boolean;
  /** The machine joins the cluster. The first machine creates it. */
  join(host: string): Promise<void>;
  /** The identity that the machine has now. */
  memberOf(host: string): Member;
  /** Installs an empty disk, and returns its path. */
  installDisk(host: string, disk: NewDisk): Promise<string>;
  /** Sends a request to a machine, and returns the reply or the result of the job. Throws `Refusal`. */
  request<Reply = unknown>(host: string, route: RouteName, input?: object): Promise<Reply>;
  /** Runs a command of Ceph's own, and returns its JSON. */
  ceph<Reply = unknown>(...words: string[]): Promise<Reply>;
  /** Runs `rbd` as a client does, and returns its output. */
  rbd(...words: string[]): Promise<string>;
  /** The checksum of `POOL/IMAGE` or `POOL/IMAGE@SNAPSHOT`; null if it cannot be read. */
  checksum(spec: string): Promise<string | null>;
  /** Attaches the backup disk of a machine, and returns a directory on it; null if the world cannot mount disks. */
  backupDirectory?(host: string): Promise<string | null>;
  /** Lets the snapshot policies run until the condition holds. Returns false if it does not hold within two minutes. */
  waitForPolicies(isDone: () => Promise<boolean>): Promise<boolean>;
  /** The codes and texts of everything that `status` reports, including Ceph's health checks. */
  reported(host: string): Promise<readonly Report[]>;
  setPower(host: string, isOn: boolean): Promise<void>;
  /** Erases the state directory of a machine that is off. Its disks keep their contents. */
  eraseSystem(host: string): Promise<void>;
  /** Waits until the leader has nothing left to do, and Ceph has moved the data. */
  settle(): Promise<void>;
  /** Called when a job makes no progress. The owner then ends the faults, so that the job can finish. */
  onStall: () => Promise<void>;
  /** What only the simulator can do. */
  readonly simulator?: {
    /** Begins a busy period, in which clients write and a new disk needs this long to fill. */
    slowDown(backfillMinutes: number, consents: Consents): Timeline;
    passMinutes(minutes: number): Promise<void>;
    setDiskBroken(osd: number, isBroken: boolean): void;
    /** Clients write so much that any change of the layout needs the owner's consent. */
    fill(pool: string): void;
    /** Restores a backup of the present state on this machine, after all systems were erased. */
    restoreOn(host: string): Promise<void>;
    rebuildMonitors(): Promise<void>;
    withoutFileSystem(name: string, act: () => Promise<void>): Promise<void>;
    /** A client creates a bucket with one object, and its user if necessary. */
    storeObject(name: string, bucket: { readonly user: string; readonly isLocked: boolean }): void;
    hasObject(bucket: string): boolean;
    /** The gateways' pools exist only during `act`, because seven more pools would slow every step down. */
    withGatewayPools(act: (pools: readonly string[]) => Promise<void>): Promise<void>;
  };
}
