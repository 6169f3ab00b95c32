import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Agent } from "#control/engine/agent.ts";
import { type EntryId, entryId, type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { RpcHandler } from "#mesh/host/rpc.ts";
import { verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { expelKind } from "#node/member/admission/expulsions.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { rpcRules } from "#node/member/network/rpc-rules.ts";
import { serveMembers } from "#node/member/network/serve-members.ts";
import { AgentFence } from "#state/journal/agent-fence.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { JournalSync } from "#state/journal/journal-sync.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { holder, key, RecordChain, agentPeer as self } from "#test/support/journal-records.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { silent } from "#test/support/simulated-voter.ts";

const other = peerId(`12D3KooW${"c".repeat(44)}`);
const body = { disk: "a" };

let folder: string;
let store: LocalStore;
let copy: JournalCopy;
let sync: JournalSync;
let fence: AgentFence;
let handlers: Map<string, RpcHandler>;
/** What the other members have, and which of it this node has not heard of. */
let chain: RecordChain;
let done: Json[];
let undone: Json[];
let pulls: PeerId[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "serve-"));
  store = LocalStore.open(join(folder, "state.db"));
  chain = new RecordChain();
  handlers = new Map();
  [done, undone, pulls] = [[], [], []];
  const proofs = { certificate: () => undefined, tombstone: () => undefined };
  const made = (path: string): JournalCopy => {
    const { id: cluster, publicKey: clusterKey } = key;
    const at = path === "" ? store : LocalStore.open(join(folder, path));
    return new JournalCopy(
      { cluster, clusterKey },
      { store: at, verify: verifyWithClusterKey, proofs, log: silent },
    );
  };
  copy = made("");
  copy.open();
  const elsewhere = made("elsewhere.db");
  elsewhere.open();
  const deps = { connected: () => [], isVoter: () => false, publishHead: () => undefined, log: silent };
  const answering = new JournalSync({}, { ...deps, copy: elsewhere, request: async () => null });
  sync = new JournalSync(
    {},
    {
      ...deps,
      copy,
      request: async (peer, question) => {
        pulls.push(peer);
        elsewhere.append(chain.records);
        return answering.handle(self, question);
      },
    },
  );
  fence = new AgentFence({ store });
  const agent = new Agent({
    fence,
    confirm: async () => true,
    steps: {
      "test.thing": async (order) => {
        done.push(order.payload);
        return "done";
      },
    },
    undo: {
      "test.thing": async (was) => {
        undone.push(was);
        return true;
      },
    },
    log: silent,
  });
  serveMembers(
    partialMember({
      self,
      agent,
      journal: copy,
      journalSync: sync,
      deps: { log: silent },
      mesh: { handle: (method: string, handler: RpcHandler) => handlers.set(method, handler) },
    }),
  );
});
afterEach(async () => {
  await sync.stop();
  store.close();
  rmSync(folder, { recursive: true, force: true });
});

const number = (revision: number, generation = 1): { generation: number; revision: number } => ({
  generation,
  revision,
});

function ask(method: string, from: PeerId, order: Record<string, unknown>): Promise<Json> {
  const handler = handlers.get(method);
  if (handler === undefined) throw new Error(`nobody serves ${method}`);
  return handler(from, order as Json, new AbortController().signal);
}

/** As the holder of the lease gives it. */
const given = (entry: EntryId, revision: number): Record<string, unknown> => ({
  entry,
  kind: "test.thing",
  number: number(revision),
  body,
});

describe("an order of another member", () => {
  it("is obeyed when the journal has it so, and the journal is fetched for it", async () => {
    const entry = chain.open({ agent: self, body });
    expect(await ask(methods.obey, holder, { ...given(entry, 1), payload: "key" })).toBe("done");
    expect(pulls).toContain(holder);
    expect(done).toEqual(["key"]);
    // A decision that every monitor's host has a part in names no agent.
    const ofAll = chain.open({ agent: null, body });
    expect(await ask(methods.obey, holder, { ...given(ofAll, 2), payload: null })).toBe("done");
  });

  it("is obeyed under the number that the next holder gave it, from that one alone", async () => {
    const entry = chain.open({ agent: self, body });
    chain.add({ event: "restamp", entry, by: other });
    const late = ask(methods.obey, holder, { ...given(entry, 1), payload: null });
    await expect(late).rejects.toMatchObject({ code: "STALE_DECISION" });
    const former = ask(methods.obey, holder, { ...given(entry, 2), payload: null });
    await expect(former).rejects.toMatchObject({ code: "USAGE" });
    expect(await ask(methods.obey, other, { ...given(entry, 2), payload: null })).toBe("done");
  });

  const forged: [string, string, (entry: EntryId) => Record<string, unknown>, PeerId?][] = [
    ["a number far ahead", "NOT_READY", (entry) => given(entry, 1_000_000_000)],
    ["a later generation", "NOT_READY", (entry) => ({ ...given(entry, 1), number: number(1, 9) })],
    ["an earlier generation", "STALE_DECISION", (entry) => ({ ...given(entry, 1), number: number(1, 0) })],
    ["no number", "USAGE", (entry) => given(entry, 0)],
    ["a sender that did not decide it", "USAGE", (entry) => given(entry, 1), other],
    ["another kind", "USAGE", (entry) => ({ ...given(entry, 1), kind: "test.other" })],
    ["another body", "USAGE", (entry) => ({ ...given(entry, 1), body: { disk: "b" } })],
    ["another entry", "USAGE", () => given(entryId("7-test.thing"), 1)],
    ["the entry of another agent", "USAGE", () => given(entryId("2-test.thing"), 2)],
    ["an entry that has ended", "STALE_DECISION", () => given(entryId("3-test.thing"), 3)],
    ["the number of an ending", "USAGE", () => given(entryId("3-test.thing"), 4)],
  ];
  describe.each([methods.obey, methods.cancel])("by %s", (method) => {
    it.each(forged)("leaves no trace with %s", async (_, code, forge, from = holder) => {
      const entry = chain.open({ agent: self, body });
      chain.open({ agent: other, body });
      const ended = chain.open({ agent: self, body });
      chain.add({ event: "done", entry: ended });
      const order = { ...forge(entry), ...(method === methods.obey ? { payload: null } : {}) };
      await expect(ask(method, from, order)).rejects.toMatchObject({ code });
      expect(fence.highest()).toBeNull();
      expect([done, undone]).toEqual([[], []]);
      // What is really decided is obeyed as before.
      expect(await ask(methods.obey, holder, { ...given(entry, 1), payload: null })).toBe("done");
    });
  });

  it("is taken back only by who decided it", async () => {
    const entry = chain.open({ agent: self, body });
    await expect(ask(methods.cancel, other, given(entry, 1))).rejects.toMatchObject({ code: "USAGE" });
    expect(await ask(methods.cancel, holder, given(entry, 1))).toBe(true);
    expect(undone).toEqual([body]);
  });
});

describe("what only some members may ask", () => {
  const [voter, plain, stranger] = ["v", "p", "s"].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`));
  const founding = { founder: voter, name: "one", publicNetwork: "10.0.0.0/24", clusterNetwork: null };
  const asked = new Map<string, RpcHandler>();
  let expelled: Json[] = [];
  const { signal } = new AbortController();
  const ask = (from: PeerId | undefined, method: string, question: Json): Promise<Json> =>
    Promise.resolve(asked.get(method)?.(from ?? other, question, signal) ?? null);

  beforeEach(() => {
    serveMembers(
      partialMember({
        journal: {
          entries: () => [
            { kind: "cluster.found", body: { ...founding, acceptors: [] }, state: "done" },
            ...expelled.map((peer) => ({
              kind: expelKind,
              body: { peer, leaving: "moving" },
              state: "done",
            })),
          ],
          members: () => new Map([voter, plain].map((peer) => [String(peer), {}])),
        },
        journalSync: { reach: async () => undefined },
        documentSync: { handle: async () => "synced" },
        cephAccess: async () => ({ adminKey: "key" }),
        mesh: { handle: (method: string, handler: RpcHandler) => asked.set(method, handler) },
        deps: {
          log: silent,
          inject: async () => ({ status: 200 }),
          membership: {
            deliverClaim: async () => ({ outcome: "accepted" }),
            deliverRelease: async () => ({ outcome: "accepted" }),
          },
        },
      }),
    );
  });

  it("is to claim nodes, and to release them: voters", async () => {
    const number = { generation: 1, revision: 4 };
    const claim = { peer: other, entry: "4-member.admit", number };
    for (const [method, question] of [
      [methods.deliverClaim, claim],
      [methods.deliverRelease, { peer: other, upTo: null }],
    ] as const) {
      expect(await ask(voter, method, question)).toMatchObject({ outcome: "accepted" });
      expect(await ask(plain, method, question)).toMatchObject({ outcome: "unreachable" });
    }
  });

  it("is refused to a voter that is being revoked, unless the method only reads or the journal decides", async () => {
    expect(await ask(voter, methods.documentSync, {})).toBe("synced");
    expelled = [voter ?? null];
    const allowed = [];
    for (const method of asked.keys()) {
      const code = await ask(voter, method, {}).then(
        () => null,
        (error) => error.code,
      );
      if (code !== "MEMBER_LEAVING") allowed.push(method);
    }
    expelled = [];
    expect(allowed.sort()).toEqual([
      "agent.cancel",
      "agent.obey",
      "events.pull",
      "format.allowed",
      "journal.confirm",
      "journal.pull",
      "lease.status",
      "member.news",
      "monitor.report",
    ]);
  });

  it("has a rule for every method, and no method is served past the rules", () => {
    expect([...asked.keys()].sort()).toEqual(Object.keys(rpcRules).sort());
    const source = join(import.meta.dirname, "../../../../src");
    const registered = globSync("**/*.ts", { cwd: source }).flatMap((file) =>
      [...readFileSync(join(source, file), "utf8").matchAll(/(?:mesh|rpc)\.handle\(([\w."]+),/g)].map(
        ([, method]) => `${file} ${method}`,
      ),
    );
    // Every member may report presence. A relayed request meets the rule of its own method.
    expect(registered.sort()).toEqual([
      "mesh/host/mesh-host.ts method",
      "mesh/host/mesh-host.ts relayMethod",
      "mesh/presence/presence.ts methods.compare",
      "mesh/presence/presence.ts methods.leave",
      "mesh/presence/presence.ts methods.ping",
      "mesh/presence/presence.ts methods.witness",
      "node/member/network/serve-members.ts method",
    ]);
  });

  it("is to get Ceph's key: members that the journal names", async () => {
    expect(await ask(plain, methods.cephAccess, null)).toEqual({ adminKey: "key" });
    expect(await ask(stranger, methods.cephAccess, null)).toBeNull();
  });

  it("is to use this node's API: members that the journal names", async () => {
    const request = { method: "GET", path: "/1.0", body: null };
    expect(await ask(plain, methods.forward, request)).toEqual({ status: 200 });
    await expect(ask(stranger, methods.forward, request)).rejects.toMatchObject({ code: "NOT_READY" });
  });
});
