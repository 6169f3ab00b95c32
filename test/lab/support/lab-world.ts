// A lab as the world of a generated life.
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ApiClient, jobError } from "#api/client.ts";
import type { Job } from "#api/contract/jobs.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import type { RouteName } from "#features/routes.ts";
import { controlSocket } from "#scripts/lab/control-socket.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import { permitKind } from "#state/journal/types.ts";
import { type Member, type NewDisk, Refusal, type Report, type World } from "#test/life/world.ts";
import { BackupHost } from "./backup-data.ts";
import { CephConnection } from "./ceph-connection.ts";
import { LabCluster, minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** The leader waits five seconds before it follows a change, and checks the CRUSH map every two and a half. */
const restingMs = 9_000;
/** A job whose step has not changed for this long is waiting for a host that is off. */
const stalledMs = 40_000;

export class LabWorld implements World {
  readonly isSimulated = false;
  onStall = async (): Promise<void> => undefined;
  readonly lab: Lab;
  readonly #members = new Map<string, Member>();
  readonly #running = new Set<string>();
  readonly #backupDisks = new Map<string, string>();
  #connection: { readonly host: string; readonly ceph: CephConnection } | null = null;

  /** @param lab a lab with one fresh node, `n1` */
  constructor(lab: Lab) {
    this.lab = lab;
  }

  /** A member that is running. The first one that is found has been a member for the longest time. */
  get #anyHost(): string {
    return [...this.#running][0] ?? "n1";
  }

  async stop(): Promise<void> {
    await this.#connection?.ceph[Symbol.asyncDispose]();
    this.#connection = null;
  }

  async join(host: string): Promise<void> {
    const cluster = new LabCluster(this.lab);
    if (this.#members.size === 0) await cluster.run(host, "cluster", "bootstrap");
    else await (this.#members.has(host) ? this.lab.start(host) : this.lab.add(host));
    const member = await this.lab.waitFor(
      `${host} to be a member that all others know`,
      async () => {
        const { self } = await this.lab.mesh(host);
        const views = await Promise.all([...this.#running, host].map((other) => this.lab.mesh(other)));
        await cluster.approveWaiting(await cluster.meshes([...this.#running, host]));
        const seen = views.map(({ members }) =>
          members.find(({ id, presence }) => id === self.id && presence === "alive"),
        );
        return self.state === "member" && seen.every((one) => one !== undefined) ? seen[0] : undefined;
      },
      minutes(3),
    );
    await cluster.run(host, "waitready", "--timeout", "180");
    this.#members.set(host, member as Member);
    this.#running.add(host);
  }

  memberOf(host: string): Member {
    const member = this.#members.get(host);
    if (member === undefined) throw new Error(`${host} is not a member`);
    return member;
  }

  async installDisk(host: string, { units }: NewDisk): Promise<string> {
    const [path = ""] = await this.lab.disk(host, `${units}G`);
    return path;
  }

  async request<Reply>(host: string, route: RouteName, input: object = {}): Promise<Reply> {
    const client = new ApiClient({ socketPath: controlSocket(this.lab.hosts.node(host).holder) }).within(
      120_000,
    );
    try {
      const reply = await (client[route] as (input: object) => Promise<Partial<Job>>)(input);
      if (reply.kind === undefined || reply.state === undefined) return reply as Reply;
      let last = { step: "", at: performance.now() };
      const onPoll = (job?: Job): void => {
        if (job?.step !== last.step) last = { step: job?.step ?? "", at: performance.now() };
        if (performance.now() - last.at < stalledMs) return;
        last.at = Number.POSITIVE_INFINITY;
        void this.onStall();
      };
      const job = await client.finishJob(reply as Job, { onPoll, signal: AbortSignal.timeout(480_000) });
      if (job.error) throw jobError(job);
      if (route === "removeMember") await this.#forgetRemoved((job.result as { id: string }).id);
      return job.result as Reply;
    } catch (error) {
      throw isMicrocephError(error) ? new Refusal(error.code, error.message) : error;
    }
  }

  async #forgetRemoved(id: string): Promise<void> {
    for (const [host, member] of this.#members) {
      if (member.id === id && this.#running.has(host)) await this.setPower(host, false);
    }
  }

  async ceph<Reply>(...words: string[]): Promise<Reply> {
    const host = this.#anyHost;
    // The connection is only for commands that answer in JSON.
    if (words.some((word) => word === "set" || word === "rename" || word.startsWith("create"))) {
      return (await new LabCluster(this.lab).ceph(host, ...words)) as Reply;
    }
    if (this.#connection?.host !== host) await this.stop();
    this.#connection ??= { host, ceph: new CephConnection(this.lab.hosts.node(host).holder) };
    return this.#connection.ceph.query<Reply>(...words);
  }

  rbd(...words: string[]): Promise<string> {
    return this.lab.run(this.#anyHost, ["rbd", ...words], minutes(2));
  }

  async checksum(spec: string): Promise<string | null> {
    const script =
      'set -o pipefail; sum=$(rbd export --no-progress "$0" - | sha256sum) && echo "$sum" || true';
    return (await this.lab.run(this.#anyHost, ["bash", "-c", script, spec], minutes(2))).trim() || null;
  }

  async backupDirectory(host: string): Promise<string | null> {
    if (isRootless()) return null;
    const shell = new BackupHost(this.lab, host);
    const device = this.#backupDisks.get(host);
    if (device === undefined) this.#backupDisks.set(host, await shell.attachDisk("200M"));
    else
      await shell.sh(
        `mountpoint -q /mnt/usb || { mount -t tmpfs mnt /mnt; mkdir /mnt/usb; mount ${device} /mnt/usb; }`,
      );
    return "/mnt/usb/backup";
  }

  async waitForPolicies(isDone: () => Promise<boolean>): Promise<boolean> {
    const end = performance.now() + minutes(2).deadlineMs;
    const outcome = async () => ((await isDone()) ? "done" : performance.now() > end ? "late" : undefined);
    return (
      (await this.lab.waitFor("the snapshot policies", outcome, { ...minutes(3), everyMs: 1000 })) === "done"
    );
  }

  async reported(host: string): Promise<Report[]> {
    await this.request(host, "capacity");
    const { conditions, incidents, health } = await this.lab.cephStatus(host);
    return [
      ...conditions,
      ...(health?.checks ?? []).map(({ code }) => ({ code, severity: "warning", text: "" })),
      ...(incidents ?? []).map(({ code, severity, action }) => ({
        code,
        severity,
        text: action.command ?? "",
      })),
    ];
  }

  async setPower(host: string, isOn: boolean): Promise<void> {
    if (!isOn) this.#running.delete(host);
    if (this.#connection?.host === host) await this.stop();
    await (isOn ? this.lab.start(host) : this.lab.kill(host, "all"));
    const { id, handle } = this.memberOf(host);
    await this.lab.waitFor(
      `all members and Ceph to notice that ${host} is ${isOn ? "on" : "off"}`,
      async () => {
        const views = await Promise.all([...this.#running].map((other) => this.lab.mesh(other)));
        const states = views.map(({ members }) => members.find((one) => one.id === id)?.presence ?? "failed");
        type Node = { id: number; name: string; children?: number[]; status?: string };
        const { nodes } = await this.ceph<{ nodes: Node[] }>("osd", "tree");
        const osds = nodes.filter((osd) =>
          nodes.find(({ name }) => name === handle)?.children?.includes(osd.id),
        );
        return (
          states.every((state) => state === (isOn ? "alive" : "failed")) &&
          osds.every(({ status }) => (status === "up") === isOn)
        );
      },
      { ...minutes(3), everyMs: 1000 },
    );
    if (isOn) this.#running.add(host);
  }

  async eraseSystem(host: string): Promise<void> {
    const { state } = this.lab.hosts.node(host).files;
    for (const name of readdirSync(state)) rmSync(join(state, name), { recursive: true });
  }

  /** Nothing announces that the leader has no further step, so rest is a time without decisions or moving data. */
  async settle(): Promise<void> {
    let last = { seen: "", at: 0 };
    await this.lab.waitFor(
      "the leader and Ceph to come to rest",
      async (note) => {
        const journal = await new LabCluster(this.lab).journal(this.#anyHost);
        const { lease } = await this.lab.mesh(this.#anyHost);
        type Status = {
          pgmap: { pgs_by_state?: { state_name: string }[] };
          mgrmap: { available: boolean };
          fsmap: { epoch: number };
          quorum_names: string[];
        };
        const { pgmap, mgrmap, fsmap, quorum_names } = await this.ceph<Status>("status");
        const states = (pgmap.pgs_by_state ?? []).map(({ state_name }) =>
          state_name.replace(/\+(scrubbing|deep)/g, ""),
        );
        const seen = JSON.stringify([
          journal.map(({ id, state }) => id + state),
          [...new Set(states)].sort(),
          fsmap.epoch,
          quorum_names,
        ]);
        if (seen !== last.seen) last = { seen, at: performance.now() };
        // A maintenance holds its permit until the owner ends it.
        const open = journal.flatMap(({ state, kind }) =>
          state === "open" && kind !== permitKind ? kind : [],
        );
        note({ states, open, lease });
        const isBusy = states.some((state) =>
          /peering|activating|creating|backfill|recover|unknown|laggy|wait/.test(state),
        );
        const canDecide = lease.holder !== null && mgrmap.available;
        return canDecide && open.length === 0 && !isBusy && performance.now() - last.at > restingMs;
      },
      { ...minutes(5), everyMs: 1000 },
    );
  }
}
