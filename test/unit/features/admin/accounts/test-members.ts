import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SessionDeps } from "#features/admin/accounts/account-sessions.ts";
import { Activity, type JobState } from "#features/admin/accounts/activity.ts";
import { pageSecrets, stateMessage } from "#features/admin/accounts/collection.ts";
import { SignIn } from "#features/admin/accounts/sign-in.ts";
import type { SharedState } from "#features/admin/accounts/state.ts";
import { loadOrCreateIdentity } from "#mesh/identity/node-identity.ts";
import { nodeSigner, nodeVerifier } from "#node/node-signature.ts";
import type { SecretMessage, SecretPeer } from "#state/secret-store/collection.ts";
import { Replica } from "#state/secret-store/replica.ts";
import { MemoryStore } from "#test/support/memory-store.ts";

/** Members that exchange their state in memory, and share their clocks. */
export class TestCluster {
  readonly members: TestMember[] = [];
  time = new Date(Date.now() + 86_400_000).setUTCHours(0, 0, 0, 0);
  /** The monotonic clock. */
  uptime = 0;
  lastRevocation = 0;
  storesEndings = true;

  async add(name: string, { isMember = true } = {}): Promise<TestMember> {
    const folder = await mkdtemp(join(tmpdir(), "accounts-"));
    const identity = await loadOrCreateIdentity(folder);
    await rm(folder, { recursive: true });
    const member = new TestMember(this, name, isMember, {
      self: identity.peerId,
      sign: nodeSigner(identity),
      verify: nodeVerifier(),
      trusts: (peer) => this.members.some((one) => one.sessions.self === peer),
      generation: () => "first",
      lastRevocation: () => this.lastRevocation,
      now: () => this.time,
    });
    this.members.push(member);
    return member;
  }
}

export class TestMember {
  readonly name: string;
  readonly sessions: SessionDeps;
  readonly store = new MemoryStore();
  readonly #cluster: TestCluster;
  isMember: boolean;
  isOnline = true;
  readonly jobs = new Map<string, JobState>();
  replica!: Replica<SharedState>;
  activity!: Activity;
  signIn!: SignIn;

  constructor(cluster: TestCluster, name: string, isMember: boolean, sessions: SessionDeps) {
    this.#cluster = cluster;
    this.name = name;
    this.isMember = isMember;
    this.sessions = sessions;
    this.restart();
  }

  readonly now = (): number => this.#cluster.time;

  restart(): void {
    const { store, now, sessions } = this;
    const steadyNow = (): number => this.#cluster.uptime;
    const replica = new Replica(pageSecrets, {
      store,
      membership: () => (this.isMember ? { cluster: "c", peers: this.#peers() } : null),
      steadyNow,
      log: { debug: () => undefined, warn: () => undefined },
    });
    this.replica = replica;
    this.activity = new Activity({
      replica,
      nodeName: () => this.name,
      waitForOwnJob: async (id) => this.jobs.get(id),
      storesEndings: () => this.#cluster.storesEndings,
      now,
    });
    this.signIn = new SignIn({ replica, activity: this.activity, sessions, steadyNow });
  }

  #peers(): SecretPeer<SharedState>[] {
    const sent = (message: SecretMessage<SharedState>): SecretMessage<SharedState> =>
      stateMessage.parse(JSON.parse(JSON.stringify(message)));
    return this.#cluster.members
      .filter((other) => other !== this && other.isMember)
      .map((other) => ({
        id: other.name,
        name: other.name,
        isReachable: this.isOnline && other.isOnline,
        exchange: async (message) => {
          return sent(other.replica.answer(sent(message)));
        },
      }));
  }
}
