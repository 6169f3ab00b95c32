import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { missingWithout } from "../../ceph/plan/without-hosts.ts";
import { decidedMonitors } from "../../control/ceph-planner.ts";
import { failOver, managers } from "../../control/fail-over.ts";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { flagTargets } from "../../ids/ceph-name.ts";
import type { Json } from "../../ids/json.ts";
import { defineJob } from "../../node/define-job.ts";
import type { Handler } from "../../node/feature.ts";
import { type NamedMember, namedMembers, osdsOf } from "../../node/member/cluster-report.ts";
import { isMaintained, type Maintained, maintainedOf, setMaintained } from "../../node/member/maintained.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { finishOn } from "../../node/member-job.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { resolveNode } from "../../node/resolve-node.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import {
  type MaintenanceReport,
  type MaintenanceStep,
  maintenanceParams,
  maintenanceRequest,
} from "./contract.ts";
import { areSpare } from "./spare-osds.ts";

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

/** Throws NOT_FOUND, USAGE. */
export const maintenance: Handler<"maintenance"> = (request, { cluster, start }) => {
  resolveNode(request.node, namedMembers(cluster));
  if (request.check_only && request.ignore_check) {
    throw new MicrocephError("USAGE", "--check-only and --ignore-check exclude each other");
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
    const { cluster, daemon } = tools;
    const member = resolveNode(request.node, namedMembers(cluster));
    const work = new Maintenance(daemon, cluster, member, tools.signal);
    const enter = request.status === "maintenance";
    const steps = (enter ? work.entering(request) : work.leaving()).filter(({ check }) =>
      check ? !request.ignore_check : !request.check_only,
    );
    const outcomes: MaintenanceStep[] = [];
    const report = (done: boolean): MaintenanceReport => {
      const warnings = enter ? work.warnings() : [];
      return { node: member.name, done, steps: outcomes, warnings };
    };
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
    return report(!refused);
  },
});

class Maintenance {
  readonly #daemon: NodeContext;
  readonly #cluster: MemberContext;
  readonly #ceph: CephCommands;
  readonly #member: NamedMember;
  readonly #osds: readonly number[];
  readonly #signal: AbortSignal;

  constructor(daemon: NodeContext, cluster: MemberContext, member: NamedMember, signal: AbortSignal) {
    this.#daemon = daemon;
    this.#cluster = cluster;
    this.#ceph = commandsOf(cluster);
    this.#member = member;
    this.#osds = osdsOf(cluster, member.id).map(({ osd }) => osd);
    this.#signal = signal;
  }

  /** Members that are in maintenance already: each may be switched off at any moment. */
  #others(): NamedMember[] {
    return namedMembers(this.#cluster).filter(
      ({ id, handle }) => id !== this.#member.id && isMaintained(this.#cluster, handle),
    );
  }

  /** What nobody else can take over while the member is away. */
  warnings(): string[] {
    const { journal } = this.#cluster;
    const { handle, id } = this.#member;
    const others = this.#others();
    const without = `without ${[this.#member, ...others].map(({ name }) => name).join(" and ")}`;
    const monitors = decidedMonitors(journal.entries());
    const warnings: string[] = [];
    const away = new Set<string>([handle, ...others.map((other) => other.handle)]);
    const left = [...monitors].filter((one) => !away.has(one)).length;
    if (monitors.has(handle as never) && left * 2 <= monitors.size) {
      warnings.push(`${without} no monitor quorum is left: Ceph stands still while it is down`);
    }
    const voters = this.#cluster.voters();
    const votersLeft = voters.filter((peer) => peer !== id && !others.some((other) => other.id === peer));
    if (voters.includes(id) && votersLeft.length * 2 <= voters.length) {
      warnings.push(`${without} nothing can be decided while it is down`);
    }
    if (journal.members().size === 2) {
      warnings.push("of two members the other one has the only copy of what is written meanwhile");
    }
    return warnings;
  }

  entering({ set_noout, stop_osds }: MaintenanceRequest): Step[] {
    const { handle, name } = this.#member;
    const osds = this.#osds.join(" ");
    const steps: Step[] = [
      check(`Check if osds [${osds}] in node '${name}' are ok-to-stop.`, () => this.#okToStop()),
      check(
        `Check if there are at least a majority of mon services, 1 mds service, and 1 mgr service in the cluster besides those in node '${name}'.`,
        () => this.#othersServe(),
      ),
    ];
    steps.push(
      change(`Remember that node '${name}' is in maintenance.`, async () => {
        const before = maintainedOf(this.#cluster.document, handle);
        const flags = set_noout ? await this.#hostFlags() : [];
        // One that somebody set before stays when maintenance ends.
        const noout = set_noout && !flags.includes("noout");
        this.#remember({
          at: before?.at ?? new Date(this.#daemon.now()).toISOString(),
          noout: before?.noout || noout,
          stopped: before?.stopped ?? [],
        });
      }),
    );
    if (set_noout) steps.push(...this.#noout("set"));
    steps.push(
      change(`Hand over what is active in node '${name}': manager and metadata server.`, () =>
        this.#failOver(),
      ),
    );
    if (stop_osds) {
      steps.push(
        change(`Stop osd service in node '${name}'.`, async () => {
          const { nodes } = this.#cluster.document.view();
          const running = (nodes[this.#member.id]?.osds ?? [])
            .filter(({ osd, state }) => this.#osds.includes(osd) && state !== "stopped")
            .map(({ osd }) => osd);
          const memory = maintainedOf(this.#cluster.document, handle);
          if (memory) {
            const stopped = [...new Set([...memory.stopped, ...running])].sort((a, b) => a - b);
            this.#remember({ ...memory, stopped });
          }
          await this.#control("stop", running);
        }),
      );
    }
    return steps;
  }

  leaving(): Step[] {
    const { handle, name } = this.#member;
    const memory = maintainedOf(this.#cluster.document, handle);
    const stopped = (memory?.stopped ?? []).filter((osd) => this.#osds.includes(osd));
    const steps: Step[] = [];
    if (stopped.length > 0) {
      steps.push(change(`Start osd service in node '${name}'.`, () => this.#control("start", stopped)));
    }
    if (memory === null || memory.noout) steps.push(...this.#noout("unset"));
    steps.push(change(`Forget that node '${name}' is in maintenance.`, async () => this.#remember(null)));
    return steps;
  }

  #noout(verb: "set" | "unset"): Step[] {
    return [
      change(`Run \`ceph osd ${verb}-group noout ${this.#flagged.join(" ")}\`.`, async () => {
        if (this.#osds.length > 0) await this.#run("osd", `${verb}-group`, "noout", ...this.#flagged);
      }),
      change(`Assert node '${this.#member.name}' has 'noout' flag ${verb}.`, () =>
        this.#assertNoout(verb === "set"),
      ),
    ];
  }

  #call(): CallOptions {
    return { deadlineMs: callMs, signal: this.#signal };
  }

  async #run(...words: string[]): Promise<Json> {
    return this.#ceph.run(words, this.#call());
  }

  #remember(memory: Maintained | null): void {
    setMaintained(this.#cluster.document, this.#member.handle, memory);
    this.#cluster.wake("maintenance");
  }

  async #okToStop(): Promise<void> {
    if (this.#osds.length === 0) return;
    const others = this.#others();
    const theirs = others.flatMap(({ id }) => osdsOf(this.#cluster, id).map(({ osd }) => osd));
    const gone = [...this.#osds, ...theirs];
    if (await areSpare(this.#daemon, this.#ceph, gone, { deadlineMs: callMs, signal: this.#signal })) return;
    throw new MicrocephError(
      "OSD_NEEDED",
      `osds [${this.#osds.join(" ")}] cannot be safely stopped${besides(others)}`,
    );
  }

  async #othersServe(): Promise<void> {
    const { handle, name } = this.#member;
    const [{ quorum, monMap }, mgr, mds] = await Promise.all([
      this.#ceph.quorumStatus(this.#call()),
      managers(this.#ceph, this.#call()),
      this.#ceph.mdsStat(this.#call()),
    ]);
    const votes = this.#cluster.voters();
    const voters = namedMembers(this.#cluster).filter(({ id }) => votes.includes(id));
    const others = this.#others();
    const missing = missingWithout(
      {
        monitors: monMap.monitors.map((monitor) => monitor.name),
        monitorsInQuorum: quorum,
        voters: voters.map((voter) => voter.handle),
        votersAlive: voters.filter(({ alive }) => alive).map((voter) => voter.handle),
        managers: [mgr.active, ...mgr.standbys].filter((one) => one !== null),
        metadataServers: [...mds.active, ...mds.standby],
      },
      new Set([handle, ...others.map((other) => other.handle)]),
    );
    if (missing.length === 0) return;
    throw new MicrocephError(
      "NO_QUORUM",
      `besides those in node '${name}' there are less than ${missing.join(" and ")}${besides(others)}`,
    );
  }

  /** What has the host's flags: its CRUSH bucket, or all of its OSDs. */
  get #flagged(): readonly string[] {
    return flagTargets(this.#member.handle, this.#osds);
  }

  /** Flags that the whole host has. */
  async #hostFlags(): Promise<readonly string[]> {
    const { crush_node_flags: buckets, osds } = dumpSchema.parse(await this.#run("osd", "dump"));
    const flagsOf = (target: string): readonly string[] =>
      buckets[target] ?? osds.find(({ osd }) => `osd.${osd}` === target)?.state ?? [];
    const [first = [], ...others] = this.#flagged.map(flagsOf);
    return first.filter((flag) => others.every((flags) => flags.includes(flag)));
  }

  async #assertNoout(wanted: boolean): Promise<void> {
    if (this.#osds.length === 0 || (await this.#hostFlags()).includes("noout") === wanted) return;
    throw new MicrocephError(
      "PROGRAM_FAILED",
      `the host ${this.#member.handle} has ${wanted ? "no 'noout' flag" : "the 'noout' flag still"}`,
    );
  }

  async #failOver(): Promise<void> {
    for (const type of ["mgr", "mds"] as const) {
      await failOver(this.#ceph, type, this.#member.handle, this.#call());
    }
  }

  /** On the member itself, by its own job. */
  async #control(action: "stop" | "start", osds: readonly number[]): Promise<void> {
    for (const osd of osds) {
      const context = { deadlineMs: stopMs, signal: this.#signal };
      await finishOn(this.#cluster, this.#member.id, `/1.0/disks/${osd}/${action}`, context);
    }
  }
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
