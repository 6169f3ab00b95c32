import { z } from "zod";
import type { Outlook } from "../../../api/contract/outlook.ts";
import type { Shape } from "../../../api/contract/shape.ts";
import { missingWithout } from "../../../ceph/plan/without-hosts.ts";
import { decidedMonitors } from "../../../control/monitors/ceph-planner.ts";
import { failOver, managers } from "../../../control/services/fail-over.ts";
import { MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { flagTargets } from "../../../ids/ceph-name.ts";
import { defineJob, type MemberWork } from "../../../node/define-job.ts";
import type { Handler } from "../../../node/feature.ts";
import { type NamedMember, namedMembers, osdsOf } from "../../../node/member/cluster-report.ts";
import { ranksOf } from "../../../node/member/expected-roles.ts";
import {
  isMaintained,
  type Maintained,
  maintainedOf,
  setMaintained,
} from "../../../node/member/maintained.ts";
import { isStoppedVoter } from "../../../node/member/stopped-voters.ts";
import { runJobOn } from "../../../node/member-job.ts";
import { outlookOf } from "../../../node/outlook.ts";
import { resolveNode } from "../../../node/resolve-node.ts";
import { commandsOf } from "../../../node/runtime-of.ts";
import { outageWarnings, placedServices } from "../services/redundancy.ts";
import {
  type MaintenanceReport,
  type MaintenanceStep,
  maintenanceParams,
  maintenanceRequest,
} from "./contract.ts";
import { judgeStop } from "./spare-osds.ts";

export type MaintenanceRequest = Shape<typeof maintenanceRequest> & { readonly node: string };

const callMs = 60_000;
const stopMs = 120_000;

/** One thing to do; `run` throws what keeps it from being done. */
interface Step {
  readonly name: string;
  readonly check: boolean;
  run(): Promise<void>;
}

const check = (name: string, run: Step["run"]): Step => ({ name, check: true, run });
const change = (name: string, run: Step["run"]): Step => ({ name, check: false, run });

/** If a host was reinstalled during its maintenance, two members have its name, and `exit` means the earlier one. */
function requestedMember({ node, status }: MaintenanceRequest, cluster: MemberWork["cluster"]): NamedMember {
  const members = namedMembers(cluster);
  const inMaintenance = members.filter(({ name, handle }) => name === node && isMaintained(cluster, handle));
  return resolveNode(node, status !== "maintenance" && inMaintenance.length > 0 ? inMaintenance : members);
}

/** Throws NOT_FOUND, USAGE. */
export const maintenance: Handler<"maintenance"> = (request, { cluster, start }) => {
  requestedMember(request, cluster);
  if (request.check_only && request.ignore_check) {
    throw new MicrocephError("USAGE", "--check-only and --ignore-check cannot be used together");
  }
  return start(maintenanceJob, request);
};

/**
 * The job of `cluster maintenance enter` and `exit`. Each step looks before it acts, and what is to be put back is
 * written down before it is changed: run again after a crash it ends where it should. `force` goes on past checks.
 */
export const maintenanceJob = defineJob({
  kind: "cluster.maintenance",
  request: maintenanceParams.extend(maintenanceRequest.shape),
  needs: "member",
  run: async (request, tools): Promise<MaintenanceReport> => {
    const member = requestedMember(request, tools.cluster);
    const work = maintenanceOf(member, tools);
    const enter = request.status === "maintenance";
    const steps = (enter ? work.entering(request) : work.leaving()).filter(({ check }) =>
      check ? !request.ignore_check : !request.check_only,
    );
    const outcomes: MaintenanceStep[] = [];
    let refused = false;
    for (const [index, { name, check, run }] of steps.entries()) {
      tools.report(Math.floor((100 * index) / steps.length), request.dry_run ? `dry run: ${name}` : name);
      let error = "";
      // Checks change nothing: a dry run is refused as the command would be.
      if (check || !request.dry_run) {
        try {
          await run();
        } catch (failure) {
          if (tools.signal.aborted) throw failure;
          error = messageOf(failure);
        }
      }
      outcomes.push({ name, error });
      refused ||= error !== "" && !(check && request.force);
      if (refused && !request.dry_run) break;
    }
    return {
      node: member.name,
      done: !refused,
      steps: outcomes,
      warnings: enter ? work.warnings() : [],
      ...(request.dry_run && work.predicted),
    };
  },
});

/** The steps into and out of one member's maintenance, and what is at stake meanwhile. */
function maintenanceOf(member: NamedMember, { cluster, daemon, signal }: MemberWork) {
  const { id, handle, name } = member;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const osds = osdsOf(cluster, id).map(({ osd }) => osd);
  /** What has the host's flags: its CRUSH bucket, or all of its OSDs. */
  const flagged = flagTargets(handle, osds);
  /** Filled by the check of the OSDs. */
  const predicted: { outlook?: Outlook } = {};

  /** Members that are in maintenance already: each may be switched off at any moment. */
  function maintained(): NamedMember[] {
    return namedMembers(cluster).filter((one) => one.id !== id && isMaintained(cluster, one.handle));
  }

  /** What nobody else can take over while the member is away. */
  function warnings(): string[] {
    const { journal } = cluster;
    const others = maintained();
    const without = `without ${[member, ...others].map(({ name }) => name).join(" and ")}`;
    const monitors = decidedMonitors(journal.entries());
    const warnings: string[] = [];
    const away = new Set<string>([handle, ...others.map((other) => other.handle)]);
    const left = [...monitors].filter((one) => !away.has(one)).length;
    if (monitors.has(handle as never) && left * 2 <= monitors.size) {
      warnings.push(
        `${without}, the monitors have no quorum: Ceph stops serving data while the node is down`,
      );
    }
    const voters = cluster.voters();
    const votersLeft = voters.filter(
      (peer) => peer !== id && !isStoppedVoter(cluster, peer) && !others.some((other) => other.id === peer),
    );
    if (voters.includes(id) && votersLeft.length * 2 <= voters.length) {
      warnings.push(
        `${without}, the voters have no quorum: the cluster cannot make changes while the node is down`,
      );
    }
    if (journal.members().size === 2) {
      warnings.push(
        "the cluster has two members, so data written during the maintenance is stored only on the other member",
      );
    }
    const off = [member, ...others, ...namedMembers(cluster).filter(({ alive }) => !alive)].map(
      ({ name }) => name,
    );
    return [...warnings, ...outageWarnings(placedServices(cluster), off, name)];
  }

  function entering({ set_noout, stop_osds }: MaintenanceRequest): Step[] {
    const steps: Step[] = [
      check(`Check if osds [${osds.join(" ")}] in node '${name}' are ok-to-stop.`, okToStop),
      check(
        `Check if there are at least a majority of mon services, 1 mds service, and 1 mgr service in the cluster besides those in node '${name}'.`,
        othersServe,
      ),
      change(`Mark node '${name}' as being in maintenance mode.`, async () => {
        const before = maintainedOf(cluster.document, handle);
        const flags = set_noout ? await hostFlags() : [];
        // One that somebody set before stays when maintenance ends.
        const noout = set_noout && !flags.includes("noout");
        remember({
          at: before?.at ?? new Date(daemon.now()).toISOString(),
          noout: before?.noout || noout,
          stopped: before?.stopped ?? [],
        });
      }),
      ...(set_noout ? nooutSteps("set") : []),
      change(`Fail over the active manager and metadata server of node '${name}'.`, handOver),
    ];
    if (stop_osds) {
      steps.push(
        change(`Stop osd service in node '${name}'.`, async () => {
          const { nodes } = cluster.document.view();
          const running = (nodes[id]?.osds ?? [])
            .filter(({ osd, state }) => osds.includes(osd) && state !== "stopped")
            .map(({ osd }) => osd);
          const memory = maintainedOf(cluster.document, handle);
          if (memory) {
            const stopped = [...new Set([...memory.stopped, ...running])].sort((a, b) => a - b);
            remember({ ...memory, stopped });
          }
          await control("stop", running);
        }),
      );
    }
    return steps;
  }

  function leaving(): Step[] {
    const memory = maintainedOf(cluster.document, handle);
    const stopped = (memory?.stopped ?? []).filter((osd) => osds.includes(osd));
    const which = stopped.length > 0 ? "" : " (nothing to start: no OSD was stopped for the maintenance)";
    const steps = [change(`Start osd service in node '${name}'${which}.`, () => control("start", stopped))];
    if (memory === null || memory.noout) steps.push(...nooutSteps("unset"));
    steps.push(
      change(`Mark node '${name}' as no longer being in maintenance mode.`, async () => remember(null)),
    );
    return steps;
  }

  function nooutSteps(verb: "set" | "unset"): Step[] {
    return [
      change(
        `Run \`ceph osd ${verb} noout\` for this host only (${verb}-group noout ${flagged.join(" ")}).`,
        async () => {
          if (osds.length > 0) await ceph.run(["osd", `${verb}-group`, "noout", ...flagged], call);
        },
      ),
      change(`Assert osd has 'noout' flag ${verb} in node '${name}'.`, () => assertNoout(verb === "set")),
    ];
  }

  function remember(memory: Maintained | null): void {
    setMaintained(cluster.document, handle, memory);
    cluster.wake("maintenance");
  }

  async function okToStop(): Promise<void> {
    if (osds.length === 0) return;
    const others = maintained();
    const theirs = others.flatMap(({ id }) => osdsOf(cluster, id).map(({ osd }) => osd));
    const gone = [...osds, ...theirs];
    const { placement } = cluster.deps.cephNode;
    const { forecast, objection } = await judgeStop(daemon, { ceph, placement }, gone, call);
    predicted.outlook = outlookOf(forecast);
    if (objection === null) return;
    throw new MicrocephError(
      "OSD_NEEDED",
      `osds [${osds.join(" ")}] cannot be safely stopped${besides(others)} (${objection})`,
    );
  }

  async function othersServe(): Promise<void> {
    const [{ quorum, monMap }, mgr, mds] = await Promise.all([
      ceph.quorumStatus(call),
      managers(ceph, call),
      ceph.mdsStat(call),
    ]);
    const votes = cluster.voters();
    const voters = namedMembers(cluster).filter(({ id }) => votes.includes(id));
    const others = maintained();
    const missing = missingWithout(
      {
        monitors: monMap.monitors.map((monitor) => monitor.name),
        monitorsInQuorum: quorum,
        voters: voters.map((voter) => voter.handle),
        votersAlive: voters
          .filter((voter) => voter.alive && !isStoppedVoter(cluster, voter.id))
          .map((voter) => voter.handle),
        managers: [mgr.active, ...mgr.standbys].filter((one) => one !== null),
        metadataServers: [...mds.active, ...mds.standby],
        ranks: ranksOf(mds),
      },
      new Set([handle, ...others.map((other) => other.handle)]),
    );
    if (missing.length === 0) return;
    throw new MicrocephError(
      "NO_QUORUM",
      `without node '${name}', the cluster would have less than ${missing.join(" and ")}${besides(others)}`,
    );
  }

  /** Flags that the whole host has. */
  async function hostFlags(): Promise<readonly string[]> {
    const { crush_node_flags: buckets, osds: all } = dumpSchema.parse(await ceph.run(["osd", "dump"], call));
    const flagsOf = (target: string): readonly string[] =>
      buckets[target] ?? all.find(({ osd }) => `osd.${osd}` === target)?.state ?? [];
    const [first = [], ...others] = flagged.map(flagsOf);
    return first.filter((flag) => others.every((flags) => flags.includes(flag)));
  }

  async function assertNoout(wanted: boolean): Promise<void> {
    if (osds.length === 0 || (await hostFlags()).includes("noout") === wanted) return;
    throw new MicrocephError(
      "PROGRAM_FAILED",
      `the host ${handle} ${wanted ? "does not have" : "still has"} the 'noout' flag`,
    );
  }

  async function handOver(): Promise<void> {
    for (const type of ["mgr", "mds"] as const) {
      await failOver(ceph, type, handle, call);
    }
  }

  /** On the member itself, by its own job. */
  async function control(action: "stop" | "start", some: readonly number[]): Promise<void> {
    for (const osd of some) {
      // A large disk may take long to start. The job on the member fails if the OSD cannot start at all.
      const deadlineMs = action === "start" ? Number.POSITIVE_INFINITY : stopMs;
      await runJobOn(cluster, id, `/1.0/disks/${osd}/${action}`, { deadlineMs, signal });
    }
  }

  return { warnings, entering, leaving, predicted };
}

/** Why less is left than one would think. */
function besides(others: readonly NamedMember[]): string {
  if (others.length === 0) return "";
  return `: ${others.map(({ name }) => name).join(" and ")} ${others.length === 1 ? "is" : "are"} in maintenance, too`;
}

const dumpSchema = z.object({
  crush_node_flags: z.record(z.string(), z.array(z.string())).default({}),
  osds: z.array(z.object({ osd: z.int(), state: z.array(z.string()).default([]) })).default([]),
});
