import { loadavg } from "node:os";
import type { PlacedReport } from "#api/contract/services.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import type { Survival } from "#features/storage/capacity/contract.ts";
import { activateMdsOn } from "#test/lab/support/active-mds.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import type { AnnouncementWatch } from "./announcements.ts";
import type { CheckingClient, ClientKind } from "./checking-client.ts";
import { type Fault, type FaultName, inflict, type Mend, powerOff, witnessOf } from "./faults.ts";
import { endure } from "./incidents.ts";
import { longestGap } from "./ledger.ts";
import { untilWritten, whole } from "./waits.ts";

/** A client that cannot write for this long, although the cluster promised to survive the fault, has not continued. */
const longestStall = minutes(2);
/** The same if the promise says that the interruption can last minutes. */
const longestSlowStall = minutes(5);
/** A fault is prolonged until the times that are announced within this period. */
const announcementHorizonMs = 90_000;

export interface Outage {
  /** `promise` is the power cut that tests "Survives: any one host". */
  readonly fault: FaultName | "promise";
  readonly client: ClientKind;
  /** The longest time without an acknowledged write, from the fault until the next fault or the cluster's recovery. */
  readonly seconds: number;
}

export interface RoundsDeps {
  readonly cluster: LabCluster;
  readonly clients: readonly CheckingClient[];
  readonly announcements: AnnouncementWatch;
  readonly say: (line: string) => void;
  readonly violated: (text: string) => void;
}

/** A round injects one fault, tests what the cluster promises meanwhile, and waits until the cluster has recovered. */
export class Rounds {
  readonly outages: Outage[] = [];
  readonly #deps: RoundsDeps;
  #measured: { readonly fault: Outage["fault"]; readonly since: number } | null = null;

  constructor(deps: RoundsDeps) {
    this.#deps = deps;
  }

  /** Throws if the cluster does not recover. */
  async play(fault: Fault): Promise<void> {
    const { cluster, clients, say } = this.#deps;
    const where = fault.name === "all-off" ? "" : ` on ${fault.host}`;
    say(`${new Date().toISOString()} ${fault.name}${where} for ${fault.seconds} s`);
    this.#measure(fault.name);
    const mend = await inflict(cluster.lab, fault);
    await this.#endure(fault, `${fault.name}${where}`);
    const witness = witnessOf(fault);
    const promise = fault.cutDuring !== null && (await this.#promiseOf(witness));
    if (fault.cutDuring !== null && promise)
      await (await this.#testPromise(promise, fault.cutDuring, `during ${fault.name}${where}`))();
    await mend();
    if (fault.cutAfter !== null) {
      const renewed = await cluster.lab.waitFor(
        `${witness} to report that the cluster survives any one host`,
        (note) => this.#promiseOf(witness, note),
        { ...minutes(4), everyMs: 500 },
      );
      await (await this.#testPromise(renewed, fault.cutAfter, `after ${fault.name}${where}`))();
    }
    await whole(cluster, clients);
    this.#measure(null);
  }

  async #endure(fault: Fault, title: string): Promise<void> {
    const { cluster, announcements, say, violated } = this.#deps;
    const { reported, violations } = await endure(new LabIncidents(cluster), fault);
    if (reported !== null) say(`  reported as ${reported.code} after ${reported.seconds.toFixed(0)} s`);
    for (const text of violations) violated(text);
    if (fault.name === "all-off") return;
    // A fault that ends before the failover has would hide how long that takes.
    await this.#requireService(`during ${title}`);
    if (await announcements.outlast(witnessOf(fault), announcementHorizonMs))
      say("  the fault lasted until an announced time");
  }

  /** False unless the node promises that the cluster survives any one host. */
  async #promiseOf(node: string, note?: (seen: unknown) => void): Promise<Survival | false> {
    const { headroom } = await this.#deps.cluster.lab.cephStatus(node);
    note?.(headroom?.survives);
    return headroom !== undefined && (headroom.survives.hosts ?? 0) > 0 && headroom.survives;
  }

  async #testPromise({ text, slowHosts }: Survival, host: string, when: string): Promise<Mend> {
    this.#measure("promise");
    this.#deps.say(
      `  ${new Date().toISOString()} the status promises to survive "${text}", so ${host} loses power`,
    );
    const mend = await powerOff(this.#deps.cluster.lab, [host]);
    await this.#requireService(
      `without ${host}, although the status promised to survive any host ${when}`,
      slowHosts === undefined ? longestStall : longestSlowStall,
    );
    return mend;
  }

  async #requireService(when: string, limit = longestStall): Promise<void> {
    const { cluster, clients, violated } = this.#deps;
    await untilWritten(cluster, clients, limit).catch((error: unknown) =>
      violated(`clients did not continue ${when}: ${messageOf(error)}`),
    );
  }

  /** Records the stalls since the previous call, and attributes the following ones to this fault. */
  #measure(next: Outage["fault"] | null): void {
    const now = performance.now();
    if (this.#measured !== null) {
      const { fault, since } = this.#measured;
      const found = this.#deps.clients.map(({ kind, served }) => ({
        fault,
        client: kind,
        seconds: longestGap(served, served.findLast((at) => at <= since) ?? since, now) / 1000,
      }));
      const stalls = found.map(({ client, seconds }) => `${client} ${seconds.toFixed(1)} s`);
      this.#deps.say(`  no writes for: ${stalls.join(", ")} (load ${loadavg()[0]?.toFixed(1)})`);
      this.outages.push(...found);
    }
    this.#measured = next === null ? null : { fault: next, since: now };
  }
}

/** The same fault, aimed at the host that has the virtual IP and the file gateways, and at the active metadata server. */
export async function aimed(cluster: LabCluster, fault: Fault): Promise<Fault> {
  const host = await cluster.lab.waitFor(
    "the gateways to run at the virtual IP",
    async () => {
      const shares = (await cluster.lab.get("n1", "/1.0/shares")) as ShareRow[];
      const { nodes } = (await cluster.lab.get("n1", "/1.0/services/nfs")) as PlacedReport;
      const isReady = shares.every((one) => one.gateways_fail_over && one.endpoints[0]?.problem === null);
      return isReady && nodes[0]?.node;
    },
    { ...minutes(2), everyMs: 1000 },
  );
  const other = fault.other === host ? fault.host : fault.other;
  await activateMdsOn(cluster, fault.name === "one-way" ? other : host);
  return { ...fault, host, other, seconds: 15, cutDuring: null, cutAfter: null };
}
