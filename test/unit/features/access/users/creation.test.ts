import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { errorReply, syncReply } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { passwordKey } from "#features/access/users/accounts.ts";
import { type CreationStep, userEndpoints } from "#features/access/users/contract.ts";
import { createUser, performStep } from "#features/access/users/creation.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import { hasAccount } from "#features/access/users/users.ts";
import type { Json } from "#ids/json.ts";
import type { Call } from "#node/call.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

/** Members of which n1 leads. A member learns of the leader's changes only with the reply to its own request. */
function members({ format = 7, losesReply = false } = {}) {
  const secrets = new Map<string, string>();
  const ceph = partial<Call["ceph"]>({
    secret: async (key: string) => nextTurn(secrets.get(key)),
    setSecret: async (key: string, value: string) => void secrets.set(key, await nextTurn(value)),
    removeSecret: async (key: string) => void secrets.delete(key),
  });
  const member = (self: string): Pick<Call, "cluster" | "ceph" | "signal"> => {
    const services: Record<string, Json> = {};
    const cluster = partialMember({
      self,
      document: {
        view: () => ({ services }),
        setService: (key, value) => Object.assign(services, { [key]: value }),
        replica: { automerge: { heads: () => ["a".repeat(64)] } },
        hasHeads: () => true,
      },
      journal: { entries: () => [] },
      journalSync: { reach: async () => undefined },
      quorum: { report: () => ({ ok: true, holder: "n1" }) },
      deps: { store: { requiredFormat: () => format } },
      forward: async (_, request) => {
        const { step, heads } = userEndpoints.createUserOnLeader.body.parse(request.body);
        const body = await performStep(step, heads, n1).then(() => syncReply({}), errorReply);
        if (losesReply) throw new MicrocephError("PEER_UNREACHABLE", "the connection was closed");
        Object.assign(services, n1.cluster.document.view().services);
        return { status: 200, body };
      },
    });
    return { cluster, ceph, signal: new AbortController().signal };
  };
  const n1 = member("n1");
  return { n1, n2: member("n2"), n3: member("n3"), secrets };
}

const add = (password: string): CreationStep => ({ kind: "add", name: "bob", password, groups: [] });
const passwords = ["first password", "second password"] as const;
const outcomeOf = (request: Promise<void>): Promise<string> =>
  request.then(
    () => "added",
    (error: MicrocephError) => error.code,
  );

it.each([
  ["n1", "n1", 7],
  ["n1", "n1", 6],
  ["n2", "n1", 7],
  ["n2", "n3", 7],
] as const)("accepts one of two simultaneous requests on %s and %s, in format %i", async (a, b, format) => {
  const cluster = members({ format });
  const hosts = [cluster[a], cluster[b]] as const;
  const outcomes = await Promise.all([
    outcomeOf(createUser(add(passwords[0]), hosts[0])),
    outcomeOf(createUser(add(passwords[1]), hosts[1])),
  ]);
  expect(outcomes.toSorted()).toEqual(["NAME_TAKEN", "added"]);
  const winner = outcomes[0] === "added" ? 0 : 1;
  expect(cluster.secrets.get(passwordKey("bob"))).toBe(ntHash(passwords[winner]));
  expect(hasAccount(hosts[winner].cluster, "bob")).toBe(true);
});

it("accepts one of two simultaneous new shares that bring the same new user", async () => {
  const { n2, n3, secrets } = members();
  const outcomes = await Promise.all([
    outcomeOf(createUser({ kind: "prepare", name: "bob", password: passwords[0] }, n2)),
    outcomeOf(createUser({ kind: "prepare", name: "bob", password: passwords[1] }, n3)),
  ]);
  expect(outcomes).toEqual(["added", "NAME_TAKEN"]);
  await createUser({ kind: "finish", name: "bob" }, n2);
  expect([...secrets]).toEqual([[passwordKey("bob"), ntHash(passwords[0])]]);
});

it("does not ask a leader that may run version 0.4.0", async () => {
  const { n1, n2 } = members({ format: 6 });
  await createUser(add(passwords[0]), n2);
  expect([n1, n2].map(({ cluster }) => hasAccount(cluster, "bob"))).toEqual([false, true]);
});

it("reports a lost reply as an unknown outcome", async () => {
  const { n2 } = members({ losesReply: true });
  await expect(createUser(add(passwords[0]), n2)).rejects.toThrow("whether it added the user bob");
});
