import type { CallOptions } from "#ceph/command/commands.ts";
import { summarize } from "#ceph/placement/obstacles.ts";
import { defaultTries, triesNeeded } from "#ceph/plan/choose-tries.ts";
import { planDomains } from "#ceph/plan/class-domains.ts";
import { allowedBytes, crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { isNarrower, reachesHosts, twoHostRule } from "#ceph/plan/failure-domain.ts";
import { fullSize, isCephsOwn, minSizeFor, planPoolProfile, replicaLimit } from "#ceph/plan/pool-profile.ts";
import { inClass } from "#ceph/plan/rule-names.ts";
import { planTopology } from "#ceph/plan/topology.ts";
import { fitsTwoHosts } from "#ceph/plan/two-hosts.ts";
import { authorOfDefault, lastSize } from "#control/crush/copy-records.ts";
import type { CrushChange } from "#control/crush/crush-estimate.ts";
import {
  type CrushState,
  confirmedRemoval,
  needsRacks,
  readCrush,
  stayingOsds,
} from "#control/crush/crush-facts.ts";
import { kinds } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { copyProposals } from "#features/storage/pools/copy-decisions.ts";
import { type LayoutDeps, layoutProposals } from "#features/storage/pools/layout-decisions.ts";
import type { Json } from "#ids/json.ts";

/** How long a value has been what it is. */
class Steady {
  #value = "";
  #since = 0;

  forMs(value: string, now: number): number {
    if (value !== this.#value) {
      this.#value = value;
      this.#since = now;
    }
    return now - this.#since;
  }

  /** How long the last value has been. */
  lasts(now: number): number {
    return now - this.#since;
  }
}

export const crushOptions = {
  /** Milliseconds for which OSDs and hosts must have been the same before rules or profiles follow them. */
  settleMs: 5_000,
  /** Milliseconds between two looks at OSDs and pools. */
  crushPauseMs: 2_500,
  /** The same while no pool is used and something has changed: a cluster that is being built. */
  unusedPauseMs: 250,
  /** Milliseconds until OSDs and pools are looked at again although nothing told that they changed. */
  quietMs: 60_000,
  /** Bytes that a change of the CRUSH map may move without consent. */
  freeMoveBytes: 10 * 2 ** 30,
};
const callMs = 10_000;
/** A copy is never taken back, so it waits this many times longer for further disks. */
const copySettleFactor = 3;

/** Where hosts lie, over what copies are spread, and how many there are: one decision at a time. */
export function crushPlanner(
  options: typeof crushOptions,
  deps: PlannerDeps,
  layoutDeps?: LayoutDeps,
): Planner {
  const steadyHosts = new Steady();
  const steadyOsds = new Steady();
  const steadyTree = new Steady();
  const steadyDisks = new Steady();
  const steadyCopies = new Steady();
  /** Milliseconds until a copy may be due although Ceph's maps have not changed; null if none is waiting. */
  let copyDueInMs: number | null = null;
  let copyPauseMs = 0;
  const mayRise = (): boolean => layoutDeps?.mayRise() === true;
  let lookedAt = Number.NEGATIVE_INFINITY;
  /** What the last look followed from; empty when the next is to come soon, whatever has changed. */
  let lookedOf = "";
  let unused = true;
  /** Set after a look that left nothing to do or to wait for. */
  let quiet: { readonly of: string; readonly since: number } | null = null;

  /** Whatever a plan follows from, as far as it is known without asking Ceph. */
  const known = (): string =>
    JSON.stringify([
      deps.cephChanges(),
      mayRise(),
      deps.members().length,
      [...deps.zones().members],
      deps.setting(crushSettings.spec) ?? null,
      deps.setting(crushSettings.consent) ?? null,
      Object.keys(deps.removals()),
    ]);

  /**
   * Returns the proposal if the data fits, and if little data moves or the operator has consented. A loss is no obstacle
   * here: only a zone or a narrower failure domain can cause one, and the operator has confirmed it with that request.
   */
  async function withConsent(
    proposal: Proposal,
    change: CrushChange,
    call: CallOptions,
    isFree = false,
  ): Promise<Proposal[]> {
    const { moved, obstacles } = await deps.estimate(change, call);
    if (obstacles.length > 0) {
      deps.explain(proposal.kind, [`${proposal.reason}, but ${summarize(obstacles)}`]);
      return [];
    }
    const { bytes } = moved;
    const allowed = allowedBytes(options.freeMoveBytes, deps.setting(crushSettings.consent), deps.now());
    if (isFree || bytes <= allowed) return [proposal];
    const step = proposal.kind === kinds.topology ? "cluster zone set" : "cluster failure-domain set";
    deps.explain(proposal.kind, [
      `${proposal.reason}; about ${bytes} bytes would move, so your consent is needed: run \`microceph ${step} … --yes\``,
    ]);
    return [];
  }

  type Plan = (state: CrushState, settleMs: number, call: CallOptions) => Promise<readonly Proposal[]>;

  const topology: Plan = async (state, settleMs, call) => {
    const { members, former, names } = deps.zones();
    const { buckets } = state.tree;
    const seen = JSON.stringify([buckets, [...members]]);
    const plan = planTopology(
      {
        buckets,
        zones: members,
        names,
        formerHosts: former,
        needsRacks: needsRacks(state),
        stableMs: steadyTree.forMs(seen, deps.now()),
      },
      settleMs,
    );
    deps.explain("topology", plan.reasons);
    if (plan.next === null) return [];
    const { reason, ...body } = plan.next;
    const proposal = crushProposal(kinds.topology, body as unknown as Json, reason);
    return plan.next.op === "place"
      ? withConsent(proposal, { moves: plan.moves, domain: null }, call)
      : [proposal];
  };

  const layout: Plan = async (state, _settleMs, call) => {
    const osds = inClass(state.tree.osds, state.defaultClass);
    const disks = fitsTwoHosts(osds) ? [deps.members().length, osds.map(({ id, up }) => [id, up])] : null;
    const isSettled =
      steadyDisks.forMs(disks === null ? "" : JSON.stringify(disks), deps.now()) >= options.settleMs;
    return layoutDeps === undefined ? [] : layoutProposals(state, isSettled, layoutDeps, call);
  };

  const domain: Plan = async (state, settleMs, call) => {
    const removals = deps.removals();
    const osds = stayingOsds(state.osds, removals);
    const spec = parseDomainSpec(deps.setting(crushSettings.spec));
    const places = [
      ...new Set(osds.map(({ host, rack, deviceClass }) => `${rack ?? ""}/${host}/${deviceClass}`)),
    ]
      .sort()
      .join();
    const plan = planDomains(
      {
        ...state,
        spec,
        osds,
        names: deps.zones().names,
        ...confirmedRemoval(state, spec, removals),
        stableMs: steadyHosts.forMs(places, deps.now()),
      },
      { settleMs },
    );
    deps.explain("failure-domain", plan.reasons);
    if (plan.next === null) return [];
    const { from, to, reason, pools, keepsDefault } = plan.next;
    const unchanged = plan.current ?? "osd";
    const levels: Json = keepsDefault
      ? { from: unchanged, to: unchanged, poolStep: { from, to } }
      : { from, to };
    const proposal = crushProposal(kinds.failureDomain, { ...levels, pools: [...pools] }, reason);
    // Whoever confirmed the removal wants its data moved. A step to racks is always checked for hosts outside of them.
    if ((state.unused && to !== "rack") || (isNarrower(to, from) && spec.giveWayTo !== undefined))
      return [proposal];
    return withConsent(
      proposal,
      { moves: [], domain: { to, pools } },
      call,
      mayRise() && reachesHosts(plan.next),
    );
  };

  const profile: Plan = async (state, _settleMs, call) => {
    const ceph = deps.ceph();
    if (!ceph || state.defaultRule === twoHostRule) return [];
    const chosen = state.chosenSize;
    const author = await authorOfDefault(ceph, chosen, deps.entries(), call);
    const ours = lastSize(deps.entries());
    const live = inClass(state.live, state.defaultClass);
    const staying = stayingOsds(live, deps.removals());
    const osds = staying.length;
    const ourPools = state.cephPools
      .filter((pool) => isCephsOwn(pool.name, pool.applications))
      .map(({ name, size }) => {
        const rule = state.pools.find((pool) => pool.name === name)?.rule ?? "";
        return { name, size, limit: replicaLimit(rule, staying) };
      });
    if (chosen !== undefined && author === "owner") {
      deps.explain("pool-profile", [
        `the default of ${chosen} copies was set by an operator and is left unchanged`,
      ]);
      // Made while there was one OSD, they have a single copy that nobody asked for.
      const only = ourPools.flatMap(({ name, size }) => (size === 1 && ours === 1 ? name : []));
      if (only.length === 0 || chosen === 1 || osds < chosen) return [];
      const body = { size: chosen, minSize: minSizeFor(chosen), only };
      return [crushProposal(kinds.poolProfile, body, `${osds} OSDs can keep ${chosen} copies`)];
    }
    const down = state.tree.osds.filter(({ up, reweight, host }) => !up && reweight > 0 && host !== null);
    const plan = planPoolProfile(
      {
        members: deps.members().length,
        osds,
        downOsds: stayingOsds(inClass(down, state.defaultClass), deps.removals()).length,
        givesWay: osds < live.length,
        stableMs: steadyOsds.forMs(String(osds), deps.now()),
        // If osd_pool_default_size is not set, Ceph gives a new pool three replicas, which is `fullSize`.
        defaultSize: chosen ?? fullSize,
        ourPools,
      },
      options.settleMs,
    );
    if (!plan && chosen !== undefined && author === "unrecorded" && mayRise()) {
      const reason = "the default number of copies is recorded as the cluster's own choice";
      return [
        crushProposal(
          kinds.poolProfile,
          { size: chosen, minSize: minSizeFor(chosen), isRecorded: true },
          reason,
        ),
      ];
    }
    if (!plan) return [];
    const { size, minSize, most, reason } = plan;
    const body = {
      size,
      minSize,
      ...(most === undefined ? {} : { most }),
      ...(mayRise() && { isRecorded: true }),
    };
    return [crushProposal(kinds.poolProfile, body, reason)];
  };

  const chooseTries: Plan = async ({ tree, pools }, _settleMs, call) => {
    // OSDs that go no longer count, so that their data finds a place at once.
    const tries = triesNeeded(stayingOsds(tree.osds, deps.removals()), pools);
    if (tries === defaultTries) return [];
    const now = await deps.ceph()?.chooseTries(call);
    if (now === undefined || now >= tries) return [];
    return [
      crushProposal(
        kinds.chooseTries,
        { tries },
        "the hosts or racks differ greatly in size, so CRUSH needs more attempts to place each copy",
      ),
    ];
  };

  const copies: Plan = async (state, _settleMs, call) => {
    const ceph = deps.ceph();
    copyDueInMs = null;
    const stableMs = steadyCopies.forMs(state.live.map(({ id }) => id).join(), deps.now());
    if (!ceph || layoutDeps === undefined || !mayRise() || state.unused) return [];
    const settleMs = copySettleFactor * options.settleMs;
    if (stableMs < settleMs) {
      copyDueInMs = settleMs - stableMs;
      return [];
    }
    const { proposals, isWaiting } = await copyProposals(ceph, state, layoutDeps, call);
    // A copy can take days, and a degraded group can stay degraded, so the checks become rarer.
    copyPauseMs =
      isWaiting && proposals.length === 0 ? Math.min(options.quietMs, 2 * copyPauseMs || settleMs) : 0;
    if (isWaiting) copyDueInMs = copyPauseMs;
    return proposals;
  };

  return async (signal) => {
    const ceph = deps.ceph();
    // Many events come in a burst; the facts of this plan change with OSDs and pools only.
    if (!ceph) return [];
    const of = known();
    const hurries = unused && of !== lookedOf;
    const pause = (hurries ? options.unusedPauseMs : options.crushPauseMs) - (deps.now() - lookedAt);
    if (pause > 0) {
      deps.later(pause);
      return [];
    }
    if (quiet?.of === of && deps.now() - quiet.since < options.quietMs) return [];
    quiet = null;
    lookedAt = deps.now();
    lookedOf = of;
    const call = { deadlineMs: callMs, signal };
    const state = await readCrush(ceph, call);
    // The first OSD is told of; a manager comes up by itself, and nobody says so.
    if (state === "no OSDs") return [];
    if (state === "no manager") {
      lookedOf = "";
      deps.later(unused ? options.unusedPauseMs : options.crushPauseMs);
      return [];
    }
    unused = state.unused;
    // Hosts are to settle because data would be moved twice; where there is none nothing is waited for.
    const settleMs = state.unused ? 0 : options.settleMs;
    if (!state.sized && !state.unused) {
      deps.later(options.crushPauseMs);
      deps.explain("failure-domain", ["not every OSD has reported its size yet"]);
      return [];
    }
    // Taken before planning, so that a delay which ends meanwhile still leads to another check.
    const now = deps.now();
    for (const plan of [topology, layout, domain, profile, chooseTries, copies]) {
      const proposals = await plan(state, settleMs, call);
      if (proposals.length > 0) return proposals;
    }
    const lasts = Math.min(
      ...[steadyTree, steadyHosts, steadyOsds, steadyDisks].map((one) => one.lasts(now)),
    );
    if (lasts < options.settleMs) deps.later(options.settleMs - lasts);
    else if (copyDueInMs === null) quiet = { of, since: now };
    else {
      quiet = { of, since: deps.now() + copyDueInMs - options.quietMs };
      deps.later(copyDueInMs);
    }
    return [];
  };
}

function crushProposal(kind: string, body: Json, reason: string): Proposal {
  return { kind, body, agent: null, reason, lane: "crush" };
}
