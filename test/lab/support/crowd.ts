import type { MeshEvent } from "#api/contract/events.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { findDaemon } from "#scripts/lab/node-daemon.ts";
import { commandLine, processesOf } from "#scripts/lab/processes.ts";
import type { Lab } from "./lab.ts";

/** What a daemon has done since its start. */
export interface Work {
  /** Processor time. */
  readonly seconds: number;
  /** The gossip messages that it has received. */
  readonly gossip: number;
  /** The requests of other members that it has served. */
  readonly requests: number;
}

export interface Troubles {
  readonly exits: number;
  /** One line for each time that a member has marked another member as failed. */
  readonly failures: readonly string[];
  readonly suspicions: number;
  /** The leases that were granted after `markStart`, also to the same voter. */
  readonly leaderChanges: number;
  /** The number of members that did not answer, and whose events are therefore missing from the other counts. */
  readonly unread: number;
}

const answerMs = 30_000;
const startMs = 180_000;

/** Observes many daemons that may be overloaded. It asks little of them, and tolerates missing answers. */
export class Crowd {
  readonly #lab: Lab;
  readonly #pids = new Map<string, number | undefined>();
  /** The members that have listed all started nodes as alive. */
  readonly #complete = new Set<string>();
  #exits = 0;
  #since = "";
  #epoch = 0;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  /** The nodes that have been started. */
  get names(): string[] {
    return [...this.#pids.keys()];
  }

  /** A daemon that ends during its start is counted by the next `restartExited`. */
  async start(names: readonly string[]): Promise<void> {
    this.#complete.clear();
    await Promise.allSettled(names.map((name) => this.#lab.hosts.start(name, startMs)));
    for (const name of names)
      this.#pids.set(name, findDaemon(processesOf(this.#lab.hosts.node(name).holder))?.pid);
  }

  /** Counts the daemons that have ended, and starts them again, as systemd would. */
  async restartExited(): Promise<void> {
    const exited = [...this.#pids].filter(([, pid]) => pid === undefined || commandLine(pid).length === 0);
    this.#exits += exited.length;
    if (exited.length > 0) await this.start(exited.map(([name]) => name));
  }

  /** Describes the first node that has not yet listed all started nodes as alive. Undefined if there is none. */
  async lagging(): Promise<string | undefined> {
    for (const name of this.names.reverse().filter((one) => !this.#complete.has(one))) {
      try {
        const { metadata } = (await this.#get(name, "/1.0/mesh")) as { metadata: MeshStatus };
        const alive = metadata.members.filter(({ presence }) => presence === "alive").length;
        if (alive < this.#pids.size)
          return `${name} is ${metadata.self.state}, and sees ${alive} of ${this.#pids.size} members alive`;
        this.#complete.add(name);
      } catch (error) {
        return `${name} does not answer: ${messageOf(error)}`;
      }
    }
    return undefined;
  }

  /** Omits the daemons that do not answer. */
  async work(names: readonly string[]): Promise<Map<string, Work>> {
    const all = await this.#texts(names, "/1.0/metrics");
    return new Map(
      [...all].map(([name, text]) => {
        const sum = (series: string): number =>
          text
            .split("\n")
            .filter((line) => line.startsWith(`microceph_${series}`))
            .reduce((total, line) => total + Number(line.split(" ").at(-1)), 0);
        const gossip = sum('gossip_messages_total{direction="heard"');
        const requests = sum('rpc_requests_total{direction="served"');
        return [name, { seconds: sum("cpu_seconds_total"), gossip, requests }];
      }),
    );
  }

  /** `troubles` counts from this moment. */
  async markStart(): Promise<void> {
    this.#epoch = (await this.#lab.mesh("n1")).lease.epoch ?? 0;
    this.#since = new Date().toISOString();
  }

  async troubles(): Promise<Troubles> {
    const texts = await this.#texts(this.names, "/1.0/events?follow=false");
    const events = [...texts]
      .flatMap(([name, text]) =>
        text.split("\n").flatMap((line) => (line === "" ? [] : { name, ...(JSON.parse(line) as MeshEvent) })),
      )
      .filter(({ at }) => at >= this.#since);
    const epochs = events.flatMap((event) => (event.type === "lease.taken" ? [event.data.epoch] : []));
    return {
      exits: this.#exits,
      failures: events
        .flatMap(({ at, name, type, data }) =>
          type === "member.failed" ? `${at}: ${name} marked ${data.handle} as failed` : [],
        )
        .sort(),
      suspicions: events.filter(({ type }) => type === "member.suspect").length,
      leaderChanges: new Set(epochs.filter((epoch) => epoch > this.#epoch)).size,
      unread: this.#pids.size - texts.size,
    };
  }

  async #texts(names: readonly string[], path: string): Promise<Map<string, string>> {
    const texts = new Map<string, string>();
    await Promise.allSettled(
      names.map(async (name) => {
        const body = await this.#get(name, path);
        texts.set(name, typeof body === "string" ? body : JSON.stringify(body));
      }),
    );
    return texts;
  }

  async #get(name: string, path: string): Promise<unknown> {
    const { status, body } = await this.#lab.api(name, "GET", path, undefined, answerMs);
    if (status !== 200) throw new Error(`GET ${path} answered ${status}`);
    return body;
  }
}
