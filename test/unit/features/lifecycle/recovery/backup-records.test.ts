// test/long/advice-rebuild.test.ts rebuilds real monitors from a real backup.
import { randomBytes } from "node:crypto";
import { afterEach, expect, it, vi } from "vitest";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { rekeyClient } from "#features/cluster/config/client-keys.ts";
import { removeClientKey } from "#features/cluster/config/older-keys.ts";
import { currentRecordsIn } from "#features/lifecycle/recovery/backup-records.ts";
import * as contents from "#features/protection/state-backup/contents.ts";
import * as sealed from "#features/protection/state-backup/sealed-file.ts";
import type { Fsid } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import * as facts from "#node/member/cluster-facts.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

afterEach(() => void vi.restoreAllMocks());

it("takes no key from a backup that was replaced or removed after that backup", async () => {
  const settings: Record<string, string> = {};
  let saved = {};
  const key = makeCephKey(randomBytes, 0, "aes");
  const run = async ([, verb]: readonly string[]) => (verb === "get" ? [{ key }] : {});
  const cluster = partialMember({
    deps: { cephNode: { kinds: registeredKinds, commands: { run, authRemove: async () => undefined } } },
    document: {
      view: () => ({ settings, services: {}, nodes: {}, labels: {} }),
      readSaved: () => ({ settings: saved, services: {} }),
      setSetting: (name, value) => void Object.assign(settings, { [name]: value }),
    },
    journal: { entries: () => [], members: () => new Map(), tombstones: () => new Map() },
    cephView: { refresh: () => undefined },
  });
  const { signal } = new AbortController();
  const call = partial<Call>({ cluster, signal, daemon: { monitorRecords: () => [] } });
  const rekey = (client: string) => rekeyClient({ client, older: false, disconnect_clients: true }, call);
  const auth = ["kept", "before", "after", "twice", "removed"].map((name) => ({
    entity: `client.${name}`,
    key,
    caps: {},
  }));
  vi.spyOn(facts, "fsidOf").mockReturnValue("fsid" as Fsid);
  vi.spyOn(sealed, "openBackup").mockImplementation(vi.fn());
  vi.spyOn(sealed, "unseal").mockImplementation(vi.fn());
  vi.spyOn(contents, "unpack").mockResolvedValue(
    partial({ ceph: { access: { fsid: "fsid" }, records: { auth, settings: [], keyStore: {} } } }),
  );

  for (const client of ["before", "twice"]) await rekey(client);
  saved = { ...settings };
  for (const client of ["after", "twice"]) await rekey(client);
  await removeClientKey(cluster, "client.removed", { signal });
  const restored = await currentRecordsIn({ path: "backup", passphrase: "" }, call);
  expect(restored.auth.map(({ entity }) => entity)).toEqual(["client.kept", "client.before"]);
});
