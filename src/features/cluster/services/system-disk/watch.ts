import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import type { ProcessRecord } from "#ceph/runner/processes.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { placedDaemons } from "#control/services/placed-daemons.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { namedMembers, presenceOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { virtualIpOf } from "#node/services/placed-report.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { withDiskFaults } from "./dependable-voters.ts";
import { DiskGuard, type GuardPlan } from "./disk-guard.ts";
import { readFault } from "./fault-report.ts";
import { guardPlan } from "./guard-plan.ts";
import { type AskedMember, ReportedFaults } from "./reported-faults.ts";

const planIntervalMs = 5_000;
const faultIntervalMs = 2_000;

/** Runs the guard of this member's system disk, and asks the guards of the members whether their disks have failed. */
export class SystemDiskWatch implements Resident {
  readonly faults = new ReportedFaults(readFault);
  readonly #node: NodeContext;
  readonly #guard: DiskGuard;
  readonly #planTask: PeriodicTask;
  readonly #faultTask = new PeriodicTask(
    () => this.#readFaults(),
    (error) =>
      this.#node.log.warn({ error: messageOf(error) }, "could not ask the members about their system disks"),
  );
  #isStopped = false;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#guard = new DiskGuard(
      node.settings.stateDir,
      node.log,
      () => this.#stepAside(),
      (flushMs) => node.cluster?.reportSlowDisk(flushMs),
    );
    this.#planTask = new PeriodicTask(
      (signal) => this.#updatePlan(signal),
      (error) => node.log.warn({ error: messageOf(error) }, "could not update the guard of the system disk"),
    );
  }

  async follow(): Promise<void> {
    if (this.#isStopped || this.#planTask.isStarted || this.#node.cluster === null) return;
    this.#planTask.start(planIntervalMs);
    this.#faultTask.start(faultIntervalMs);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    void this.#planTask.stop();
    void this.#faultTask.stop();
    this.#guard.release();
  }

  async #updatePlan(signal: AbortSignal): Promise<void> {
    const member = this.#node.cluster;
    // A single member has nobody to give its roles to, or to report a fault to.
    if (member === null || member.deps.cephNode.commands === null || member.journal.members().size < 2)
      return this.#guard.release();
    const plan = await planOf(member);
    if (!signal.aborted) this.#guard.apply(plan);
  }

  async #readFaults(): Promise<void> {
    const member = this.#node.cluster;
    await this.faults.update(member === null ? [] : membersToAsk(member), this.#node.steadyNow());
  }

  /**
   * A member that can store nothing must not appear online, or it would keep the lease and its gateways. The write is
   * synchronous, so microcephd falls silent for exactly as long as the disk hangs. If the write fails, microcephd exits.
   */
  #stepAside(): void {
    const { log, store } = this.#node;
    log.error("the system disk accepts no writes; this node leaves its roles to the other members");
    try {
      store.put("system-disk/failed-at", this.#node.now());
    } catch (error) {
      if (isMicrocephError(error, "DISK_FULL")) return;
      log.fatal({ error: messageOf(error) }, "exiting, because the system disk cannot be written");
      process.exit(1);
    }
  }
}

/** Marks the voters that stay online although their system disks have failed or are full. */
export function withFailedSystemDisks(
  node: Pick<NodeContext, "cluster" | "resident">,
  mesh: MeshStatus,
): MeshStatus {
  const { voters } = node.resident(SystemDiskWatch).faults;
  const checks = node.cluster?.cephView.health?.checks ?? [];
  return { ...mesh, members: withDiskFaults(mesh.members, (id) => voters.has(id), checks) };
}

function membersToAsk(member: MemberContext): AskedMember[] {
  const ids = [...member.journal.members().keys()];
  // A single member runs no guard.
  if (ids.length < 2) return [];
  const voters = member.voters();
  return ids.map((id) => ({
    id,
    address: () => member.publicAddress(id),
    presence: presenceOf(member, id),
    isVoter: voters.includes(id),
  }));
}

async function planOf(member: MemberContext): Promise<GuardPlan> {
  const { kinds, deps, access } = member.deps.cephNode;
  const supervisorsOf = async (types: readonly string[]): Promise<ProcessRecord[]> => {
    const directories = types.map(
      (type) => new UnitDirectory(deps.paths.supervisors, unitName(type, member.handle)),
    );
    return (await Promise.all(directories.map((one) => one.supervisor()))).flatMap((one) => one ?? []);
  };
  const members = namedMembers(member).sort((a, b) => Number(b.alive) - Number(a.alive));
  const placed = placedDaemons(member.journal.entries());
  const hostsOf = (...types: readonly string[]): string[] =>
    placed.flatMap(({ type, handle, open }) => (types.includes(type) && !open ? handle : []));
  const holderKinds = kinds.services.filter((kind) => kind.virtualIp !== undefined);
  return guardPlan({
    self: member.handle,
    addresses: new Map(
      members.flatMap(({ id, handle }) => {
        const address = member.publicAddress(id);
        return address === null ? [] : [[handle, address] as const];
      }),
    ),
    hosts: {
      voter: member.voters().map((peer) => member.journal.members().get(peer)?.handle ?? peer),
      mon: access?.monitors.map(({ name }) => name) ?? [],
      mgr: hostsOf("mgr"),
      mds: hostsOf("mds"),
      virtualIp: hostsOf(...holderKinds.map(({ type }) => type)),
    },
    supervisors: {
      mon: await supervisorsOf(["mon"]),
      mgr: await supervisorsOf(["mgr"]),
      mds: await supervisorsOf(["mds"]),
      virtualIp: await supervisorsOf(holderKinds.flatMap(({ extraUnits = [] }) => extraUnits)),
    },
    virtualIp: virtualIpOf(member)?.address,
  });
}
