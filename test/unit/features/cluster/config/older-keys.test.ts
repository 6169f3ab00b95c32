import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { olderKeyHealth } from "#ceph/command/key-health.ts";
import { type CephKeyKind, makeCephKey } from "#ceph/config/keyring.ts";
import { rekeyClient } from "#features/cluster/config/client-keys.ts";
import { reconcileOlderKeys } from "#features/cluster/config/older-key-reconciler.ts";
import { chosenOlderKeys, recordOlderKey } from "#features/cluster/config/older-keys.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const { signal } = new AbortController();

/** A member whose monitors accept both key types and hold older keys for these clients. */
function memberWith(clients: readonly string[], preferred: CephKeyKind = "aes256k") {
  const settings: Record<string, string> = {};
  const state = { now: 0, changes: [] as string[] };
  const key = makeCephKey(randomBytes, 0, "aes");
  const answers: Readonly<Record<string, unknown>> = {
    "mon dump": {
      auth_allowed_ciphers: [{ name: "aes" }, { name: "aes256k" }],
      auth_preferred_cipher: { name: preferred },
      auth_service_cipher: { name: preferred },
    },
    "auth ls": { auth_dump: clients.map((entity) => ({ entity, key })) },
    "auth get": [{ key }],
    // Ceph has shortened the list of clients to nothing.
    "health detail": { checks: { AUTH_INSECURE_CLIENT_KEY_TYPE: { summary: { count: clients.length } } } },
  };
  const run = async (words: readonly string[]): Promise<unknown> =>
    answers[words.slice(0, 2).join(" ")] ?? state.changes.push(words.join(" "));
  const member = partialMember({
    deps: { cephNode: { kinds: registeredKinds, commands: { run } }, steadyNow: () => state.now },
    document: {
      view: () => ({ settings, nodes: {}, labels: {} }),
      setSetting: (name: string, value: string | null) => {
        if (value === null) delete settings[name];
        else settings[name] = value;
      },
    },
    journal: { entries: () => [], members: () => new Map() },
    cephView: { answers: true, olderKeys: null, refresh: () => undefined },
    quorum: { report: () => ({ ok: true }) },
  });
  const [task] = reconcileOlderKeys(member);
  const reconcileAt = async (seconds: number): Promise<void> => {
    state.now = seconds * 1000;
    await task?.run(signal);
  };
  return { member, state, reconcileAt };
}

it("turns the older type off two minutes after the last chosen key was removed by hand", async () => {
  const { member, state, reconcileAt } = memberWith([]);
  recordOlderKey(member, "client.a", true);
  await reconcileAt(0);
  await reconcileAt(119);
  expect(chosenOlderKeys(member)).toEqual(["client.a"]);
  await reconcileAt(120);
  expect(chosenOlderKeys(member)).toEqual([]);
  expect(state.changes).toContain("mon set auth_allowed_ciphers aes256k");
});

it("keeps the choice of a key that exists but is missing from the health report", async () => {
  const { member, state, reconcileAt } = memberWith(["client.a"]);
  recordOlderKey(member, "client.a", true);
  await reconcileAt(0);
  await reconcileAt(120);
  expect(chosenOlderKeys(member)).toEqual(["client.a"]);
  expect(state.changes.join()).not.toContain("mon set");
});

it("lists the clients that Ceph leaves out of a long health report", async () => {
  const { member } = memberWith(["client.a", "client.b"]);
  expect((await olderKeyHealth(commandsOf(member), {})).holders).toEqual(["client.a", "client.b"]);
});

it("says so when client rekey can only hand out an older key", async () => {
  const { member } = memberWith(["client.a"], "aes");
  const call = { cluster: member, signal } as Parameters<typeof rekeyClient>[1];
  const reply = await rekeyClient({ client: "a", older: false, disconnect_clients: true }, call);
  expect(reply.warnings).toEqual([expect.stringContaining("The new key has the older type")]);
  expect(chosenOlderKeys(member)).toEqual([]);
});
