import { afterEach, expect, it, vi } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import * as clients from "#features/cluster/config/connected-clients.ts";
import * as rolling from "#features/cluster/restarts/rolling-restart.ts";
import { upgradeRequest } from "#features/lifecycle/upgrade/contract.ts";
import { renewKeys } from "#features/lifecycle/upgrade/key-renewal.ts";
import type { CephWork } from "#node/define-job.ts";
import * as keys from "#node/services/placed-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";

afterEach(() => void vi.restoreAllMocks());

const rotate = "auth rotate client.bootstrap-osd";
const wipe = "auth wipe-rotating-service-keys";
const refuseOlderKeys = "mon set auth_allowed_ciphers aes256k";

/**
 * Runs the last two steps of a renewal, after replacing a bootstrap key if that is the failing command.
 * The `failing` command takes effect, but its first call fails with `error`. The
 * query after each change stays unanswered, as during an election.
 */
async function renew(failing: string, error: MicrocephError) {
  vi.spyOn(keys, "placedKeys").mockReturnValue([]);
  vi.spyOn(clients, "connectedClients").mockResolvedValue({ users: [], problems: [] });
  vi.spyOn(rolling, "rollingOf").mockReturnValue({ answering: vi.fn(), restart: vi.fn(), calm: vi.fn() });
  const changes: string[] = [];
  let isElecting = false;
  const answer = async <T>(reply: T): Promise<T> => {
    if (!isElecting) return reply;
    isElecting = false;
    throw new MicrocephError("CEPH_UNREACHABLE", "the monitors do not answer");
  };
  const run = async (words: readonly string[]) => {
    const command = words.join(" ");
    const key = makeCephKey((size) => new Uint8Array(size), 0, changes.includes(rotate) ? "aes256k" : "aes");
    const entries = failing === rotate ? [{ entity: "client.bootstrap-osd", key }] : [];
    if (command === "auth ls") return answer({ auth_dump: entries });
    if (command.startsWith("auth get")) return answer(entries);
    if (command === "mon dump") {
      const allowed = changes.includes(refuseOlderKeys) ? ["aes256k"] : ["aes", "aes256k"];
      return answer({
        auth_allowed_ciphers: allowed.map((name) => ({ name })),
        auth_preferred_cipher: { name: "aes256k" },
        auth_service_cipher: { name: "aes256k" },
      });
    }
    const fails = command === failing && !changes.includes(command);
    changes.push(command);
    isElecting = true;
    if (fails) throw error;
    return null;
  };
  const health = () =>
    answer({ checks: changes.includes(wipe) ? [] : [{ code: "AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE" }] });
  const cluster = partialMember({
    deps: { cephNode: { commands: { run, health } } },
    document: { view: () => ({ settings: {} }) },
  });
  const tools: Partial<CephWork> = {
    cluster,
    ceph: cluster.deps.cephNode.commands ?? expect.unreachable(),
    signal: new AbortController().signal,
    report: vi.fn(),
  };
  await renewKeys(upgradeRequest.parse({}), tools as CephWork, []);
  return changes;
}

const timeout = new MicrocephError("DEADLINE_EXCEEDED", "timed out");

it("finishes without replacing the ticket keys twice if that command times out", async () => {
  expect(await renew(wipe, timeout)).toEqual([wipe, refuseOlderKeys]);
});

it("starts no second election if a change of the key types times out", async () => {
  expect(await renew(refuseOlderKeys, timeout)).toEqual([wipe, refuseOlderKeys]);
});

it("fails if Ceph refuses to replace the ticket keys", async () => {
  const refusal = new MicrocephError("CEPH_REFUSED", "not supported");
  await expect(renew(wipe, refusal)).rejects.toBe(refusal);
});

it("does not replace a key twice if that command times out", async () => {
  expect(await renew(rotate, timeout)).toEqual([rotate, wipe, refuseOlderKeys]);
});
