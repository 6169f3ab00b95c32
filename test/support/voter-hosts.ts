import { randomUUID } from "node:crypto";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { vi } from "vitest";
import { kinds } from "#control/decisions.ts";
import type { Task } from "#control/engine/agent.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Handle, handle, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { TunnelOpener } from "#mesh/host/tunnel.ts";
import { verifyCertificate, verifyTombstone } from "#mesh/identity/certificate.ts";
import { verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { votersOf } from "#node/member/cluster-facts.ts";
import { Losses } from "#node/member/losses.ts";
import { Voter } from "#node/member/voting/voter.ts";
import { EtcdClient } from "#state/etcd/etcd-client.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { secretKey } from "#state/journal/keys.ts";
import { restoreEtcd } from "#state/journal/restore-etcd.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { EtcdCluster, quiet, until } from "./etcd-cluster.ts";
import { key, RecordChain } from "./journal-records.ts";
import { partialMember } from "./partial-member.ts";

/** A real `Voter` with its etcd and its copy of the journal. Planners that need Ceph fail, and so plan nothing. */
export class VoterHost {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly dir: string;
  readonly store: LocalStore;
  readonly journal: JournalCopy;
  readonly client: EtcdClient;
  voter: Voter;
  isUp = false;
  tunnel: TunnelOpener | null = null;
  readonly #cluster: VoterHosts;
  readonly #stateDir: string;

  constructor(cluster: VoterHosts, peer: PeerId, name: string) {
    this.#cluster = cluster;
    this.peer = peer;
    this.handle = handle(name);
    this.#stateDir = join(cluster.root, name);
    this.dir = join(this.#stateDir, "etcd");
    this.store = LocalStore.open(join(cluster.root, `${name}.db`));
    this.client = new EtcdClient({ socketPath: join(this.dir, "client:1") });
    const proofs = {
      certificate: (value: unknown) => verifyCertificate(value, { cluster: key.id }),
      tombstone: (value: unknown) => verifyTombstone(value, { cluster: key.id }),
    };
    this.journal = new JournalCopy(
      { cluster: key.id, clusterKey: key.publicKey },
      { store: this.store, verify: verifyWithClusterKey, proofs, log: quiet },
    );
    this.journal.open();
    this.journal.on("change", () => {
      // This stands in for the journal's synchronisation over the mesh.
      for (const { journal, isUp } of cluster.hosts) {
        if (isUp) journal.append(this.journal.records(journal.head()?.revision ?? 0, 1000));
      }
    });
    this.voter = this.#newVoter();
  }

  /** Starts with an empty memory, as a daemon does. */
  async start(): Promise<void> {
    this.voter = this.#newVoter();
    this.isUp = true;
    await this.voter.start();
  }

  async stop(): Promise<void> {
    await this.voter.stop();
    this.isUp = false;
  }

  async value(name: string): Promise<string | undefined> {
    return (await this.client.range(name, { deadlineMs: 15_000 })).kvs[0]?.value;
  }

  async put(name: string, value: string): Promise<void> {
    await this.client.txn({ compare: [], success: [{ do: "put", key: name, value }], failure: [] });
  }

  #newVoter(): Voter {
    const { hosts, lostVoters } = this.#cluster;
    const reach = (peer: PeerId): VoterHost => {
      const host = hosts.find((each) => each.peer === peer && each.isUp);
      if (host === undefined) throw new MicrocephError("PEER_UNREACHABLE", "the host is off");
      return host;
    };
    const isUp = (peer: PeerId): boolean => hosts.some((host) => host.peer === peer && host.isUp);
    const voter: Voter = new Voter(
      partialMember({
        self: this.peer,
        handle: this.handle,
        journal: this.journal,
        lostVoters,
        cephView: { quorum: [], health: null },
        options: {
          identity: { privateKey: { raw: new TextEncoder().encode(this.peer) } },
          settings: { stateDir: this.#stateDir, leaseTtlSeconds: 5 },
          cluster: { id: key.id, name: "c", publicKey: key.publicKey },
          founded: null,
        },
        deps: {
          cephNode: { kinds: new KindRegistry([]) },
          decisions: [],
          store: this.store,
          log: quiet.child({ host: this.handle }),
          now: Date.now,
          steadyNow: () => performance.now(),
        },
        mesh: {
          offerTunnel: (_service: string, open: TunnelOpener) => {
            this.tunnel = open;
            return () => {
              this.tunnel = null;
            };
          },
          openTunnel: async (peer: PeerId) => {
            const { tunnel } = reach(peer);
            if (tunnel === null) throw new MicrocephError("PEER_UNREACHABLE", "the host has no etcd");
            return tunnel(this.peer);
          },
          connectionCount: (peer: PeerId) => Number(isUp(peer)),
          request: async (peer: PeerId, _method: string, body: Json) => {
            const tools = {
              confirm: async () => undefined,
              signal: new AbortController().signal,
              log: quiet,
            };
            return reach(peer)
              .voter.steps()
              [kinds.voter]?.(body as unknown as Task, tools);
          },
        },
        presence: { stateOf: (peer: PeerId) => (isUp(peer) ? "alive" : "failed"), view: () => new Map() },
        document: { view: () => ({ labels: {}, nodes: {}, settings: {}, services: {}, removals: {} }) },
        quorum: { refresh: () => undefined },
        reconcilers: { publishFacts: () => undefined },
        losses: this.#cluster.losses,
        voters: () => votersOf(this.journal.entries()),
        isGone: (peer: PeerId) => !isUp(peer),
        publicAddress: () => null,
        addressesOf: () => [],
        publishVoteLoss: (isLost: boolean) => {
          if (isLost) lostVoters.add(this.peer);
          else lostVoters.delete(this.peer);
          for (const host of hosts) host.voter.wake();
        },
      }),
    );
    return voter;
  }
}

/** Voters on one machine, without a mesh and without Ceph. */
export class VoterHosts {
  readonly root = mkdtempSync(join(tmpdir(), "voters-"));
  readonly hosts: VoterHost[] = [];
  readonly lostVoters = new Set<PeerId>();
  readonly losses = new Losses({ now: () => 0, setting: () => undefined });
  readonly chain = new RecordChain();

  constructor(count: number) {
    const { chain } = this;
    // A new etcd hands out low lease epochs, and the epochs in a journal never fall.
    chain.epoch = 1;
    for (let number = 1; number <= count; number += 1) {
      const host = new VoterHost(this, chain.admit(number), `n${number}`);
      const kind = number === 1 ? foundKind : kinds.voter;
      const founding = { founder: host.peer, name: "c", publicNetwork: "192.0.2.0/24" };
      const body = number === 1 ? founding : { peer: host.peer, handle: host.handle };
      chain.add({ event: "done", kind, entry: chain.open({ kind, body }) });
      this.hosts.push(host);
    }
  }

  /** Starts the voters on the chain's records, and on secrets in the format of build 9f8c854. */
  async start(secrets: Readonly<Record<string, object>> = {}): Promise<void> {
    const members = this.hosts.map((host) => ({ handle: host.handle, peer: host.peer }));
    for (const host of this.hosts) host.store.put("voter-seat", { mode: "new", members });
    // etcd is filled before any voter runs on it.
    const bare = new EtcdCluster();
    const etcds = this.hosts.map((_, index) => bare.host(index + 1));
    await Promise.all(etcds.map((etcd) => etcd.start("new", etcds)));
    const { client } = bare.host(1);
    await restoreEtcd(client, this.chain.records, { cluster: key.id, generation: 2 });
    for (const [name, value] of Object.entries({ "cluster-key": key, ...secrets })) {
      const put = { do: "put" as const, key: secretKey(name), value: JSON.stringify(value) };
      await client.txn({ compare: [], success: [put], failure: [] });
    }
    await Promise.all(etcds.map((etcd) => etcd.stop()));
    for (const [index, host] of this.hosts.entries()) {
      cpSync(join(bare.host(index + 1).dir, "data"), join(host.dir, "data"), { recursive: true });
      writeFileSync(join(host.dir, "started"), "");
      host.journal.append(this.chain.records);
    }
    await bare.stop();
    await Promise.all(this.hosts.map((host) => host.start()));
    await this.decide();
  }

  /** Records a decision on whichever voter leads, waits until every running voter has it, and returns the leader. */
  async decide(): Promise<VoterHost> {
    const draft = { kind: "test.thing", body: { id: randomUUID() }, agent: null, reason: "a test decides" };
    const running = this.hosts.filter(({ isUp }) => isUp);
    const leader = await vi.waitFor(
      () => Promise.any(running.map((host) => host.voter.decide(draft).then(() => host))),
      { timeout: 40_000, interval: 100 },
    );
    const isKnown = ({ journal }: VoterHost): boolean =>
      journal.entries().some(({ body }) => isDeepStrictEqual(body, draft.body));
    await until("every copy has the decision", () => running.every(isKnown));
    return leader;
  }

  async stop(): Promise<void> {
    await Promise.all(this.hosts.map((host) => host.stop()));
    for (const { store } of this.hosts) store.close();
    rmSync(this.root, { recursive: true, force: true });
  }
}
