// The journal records of ten ordinary years of three hosts with six disks, SMB, NFS and S3. docs/design/benchmarks.md has the counts.
import { randomUUID } from "node:crypto";
import { kinds } from "#control/decisions.ts";
import type { Scope } from "#features/cluster/permits/contract.ts";
import { type Action, rolloutKind } from "#features/lifecycle/rollouts/decisions.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import { type JournalRecord, permitKind } from "#state/journal/types.ts";
import { RecordChain } from "#test/support/journal-records.ts";

interface Host {
  readonly peer: PeerId;
  readonly handle: Handle;
}

const weeks = 522;
const gateways = {
  smb: { port: 445, serverName: "MICROCEPH", predecessors: ["n1"] },
  nfs: { cluster: "default", port: 2049, bind: null, minVersion: 1, rank: 0 },
  rgw: { port: 80 },
};

export class DecadeHistory {
  readonly #chain: RecordChain;
  readonly #hosts: readonly Host[];

  constructor(firstDay: readonly JournalRecord[], key: ClusterKey, hosts: readonly Host[]) {
    this.#chain = new RecordChain(firstDay, key);
    this.#chain.epoch = firstDay.at(-1)?.epoch ?? 1;
    this.#hosts = hosts;
  }

  /** All records, including those of the first day. */
  write(): JournalRecord[] {
    for (let week = 0; week < weeks; week += 1) {
      const isMonthly = week % 4 === 0;
      this.#rollout(isMonthly);
      // The gateways move twice during the reboots, and once a month for a failure, a maintenance or new settings.
      for (const host of this.#hosts.slice(0, isMonthly ? 3 : 2)) this.#moveGateways(host);
    }
    return this.#chain.records;
  }

  #rollout(hasRelease: boolean): void {
    const onAll = (action: Action) => this.#hosts.map(({ peer, handle }) => ({ action, peer, name: handle }));
    const release = [...onAll("install"), { action: "restart-daemons", peer: null, name: null }];
    const steps = [...(hasRelease ? release : []), ...onAll("system-updates"), ...onAll("reboot")];
    const [id, build] = [randomUUID(), hasRelease ? "0.1.0" : null];
    const start = { id, cause: "window", build, steps, absent: [], wasWhole: true, isOwnPackage: false };
    this.#decide(rolloutKind, start, "update the cluster in its weekly update window");
    for (const [index, step] of steps.entries()) {
      const { action, peer, name } = step;
      const body = {
        ...step,
        rollout: id,
        index,
        build,
        wasWhole: true,
        beginBy: "2020-01-01T00:00:00.000Z",
      };
      const stops = peer !== null && action !== "system-updates";
      const result = { outcome: "done", pauseMs: 3000, taskMs: 90_000 };
      // Two of the three hosts lead when their turn comes, and the next leader renumbers the turn.
      this.#decide(
        kinds.turn,
        body,
        `the step "${action}" on ${name} has finished`,
        { agent: peer, result },
        stops && name !== "n3",
      );
      if (stops) this.#permit({ kind: action === "reboot" ? "host" : "voter", peer });
      if (peer === null) this.#restartDaemons();
    }
  }

  #restartDaemons(): void {
    this.#permit({ kind: "series" });
    for (const { handle } of this.#hosts) this.#permit({ kind: "mon", name: handle });
    for (let osd = 0; osd < 6; osd += 1) this.#permit({ kind: "osd", osd });
  }

  #permit(scope: Scope): void {
    const purpose = "the step of an update on one host";
    this.#decide(
      permitKind,
      { holder: randomUUID(), member: null, purpose, scope },
      `${purpose} has released its permit`,
    );
  }

  /** A move is a deployment and a removal. The removal comes last, because the benchmark runs no gateway. */
  #moveGateways({ peer, handle }: Host): void {
    const why = `because the service is set to run on 1 member, and the cluster chose ${handle}; another member is in maintenance`;
    for (const [type, config] of Object.entries(gateways)) {
      this.#decide(
        kinds.daemon,
        { type, handle, ...config },
        `run the ${type} gateway on ${handle}, ${why}`,
        { agent: peer },
      );
      this.#decide(kinds.daemonOut, { type, handle }, `remove the ${type} gateway from ${handle}, ${why}`);
    }
  }

  #decide(
    kind: string,
    body: Json,
    reason: string,
    { agent = null, result = null }: Partial<JournalRecord> = {},
    changesLeader = false,
  ): void {
    const chain = this.#chain;
    const common = { kind, agent, ...(this.#hosts[0] && { by: this.#hosts[0].peer }) };
    const entry = chain.open({ ...common, body, reason });
    if (changesLeader)
      chain.add({ ...common, entry, event: "restamp", reason: "taken over by a new leader" });
    if (agent !== null || kind === permitKind) chain.add({ ...common, entry, event: "handed" });
    chain.add({ ...common, entry, event: "done", result, reason });
  }
}
