import { describe, expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { cephKeyKind, keyOf, makeCephKey } from "#ceph/config/keyring.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { giveBack, restoreCephRecords } from "#features/protection/state-backup/give-back.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const key = (seconds: number): string => makeCephKey((size) => new Uint8Array(size), seconds * 1000);
const newerKey = makeCephKey((size) => new Uint8Array(size), 6000, "aes256k");
const records = {
  auth: [
    { entity: "client.admin", key: key(1), caps: {} },
    { entity: "osd.3", key: key(2), caps: {} },
    { entity: "client.rgw.n1", key: key(3), caps: {} },
    { entity: "client.alice", key: key(4), caps: { mon: "allow r" } },
    { entity: "client.known", key: key(5), caps: { mon: "allow r" } },
  ],
  settings: [
    { section: "osd", name: "osd_max_backfills", value: "3", mask: "" },
    { section: "osd", name: "set_since", value: "old", mask: "" },
    { section: "mds", name: "gone_option", value: "1", mask: "host:n1" },
  ],
  keyStore: { "dm-crypt/osd/u/luks": "secret", "set/since": "old" },
};

/** Monitors that know a little; they die at their nth change. */
class Monitors {
  readonly keys = new Map([["client.known", key(50)]]);
  /** What new ones accept: the newer kind alone; undefined where they know the older only. */
  allowed: string[] | undefined;
  readonly settings = new Map([["osd set_since", "new"]]);
  readonly store = new Map([["set/since", "new"]]);
  acts = 0;
  diesAt = 0;

  #act(change: () => void): void {
    this.acts += 1;
    if (this.acts === this.diesAt) throw new MicrocephError("CEPH_UNREACHABLE", "gone");
    change();
  }

  readonly ceph = {
    secret: async (name: string) => this.store.get(name),
    setSecret: async (name: string, value: string) => this.#act(() => this.store.set(name, value)),
    run: async (words: readonly string[]) => {
      if (words[0] === "mon" && words[1] === "set") this.allowed = words[3]?.split(",");
      if (words[0] === "mon") {
        const cipher = { name: "aes256k" };
        const allowed = this.allowed?.map((name) => ({ name }));
        return allowed === undefined
          ? {}
          : { auth_allowed_ciphers: allowed, auth_preferred_cipher: cipher, auth_service_cipher: cipher };
      }
      if (this.keys.has(words[2] ?? "")) return null;
      throw refusedError(words, { errno: "ENOENT", message: "failed to find it" });
    },
    runWithInput: async (_words: readonly string[], input: string) =>
      this.#act(() => {
        const entity = /\[(.*)\]/.exec(input)?.[1] ?? "";
        const kind = cephKeyKind(keyOf(input, entity)) ?? "";
        if (this.allowed?.includes(kind) === false) {
          throw refusedError(["auth", "import"], { errno: "EPERM", message: "insecure key type" });
        }
        this.keys.set(entity, keyOf(input, entity) ?? "");
      }),
    configGet: async (who: string, name: string) => this.settings.get(`${who} ${name}`),
    configSet: async (who: string, name: string, value: string) => {
      if (name === "gone_option") throw refusedError(["config", "set"], { errno: "EINVAL", message: "?" });
      this.#act(() => this.settings.set(`${who} ${name}`, value));
    },
  } as unknown as CephCommands;
}

const { signal } = new AbortController();

describe("what a backup knew and the monitors of today do not", () => {
  it("is given back; what they know by now stays, and daemons' keys are their nodes' affair", async () => {
    const monitors = new Monitors();
    const { given, refused } = await giveBack(monitors.ceph, records, ["client.rgw.n1"], signal);
    expect([given, refused]).toEqual([3, ["config mds/host:n1 gone_option"]]);
    expect(Object.fromEntries(monitors.keys)).toEqual({ "client.known": key(50), "client.alice": key(4) });
    expect(monitors.settings.get("osd set_since")).toBe("new");
    expect(monitors.settings.get("osd osd_max_backfills")).toBe("3");
    expect(Object.fromEntries(monitors.store)).toEqual({
      "dm-crypt/osd/u/luks": "secret",
      "set/since": "new",
    });
  });

  it("does not revive a hold, whose flag might be the owner's by now", async () => {
    const monitors = new Monitors();
    const keyStore = { "microceph/holds/in/3": "held" };
    await giveBack(monitors.ceph, { auth: [], settings: [], keyStore }, [], signal);
    expect([...monitors.store.keys()]).toEqual(["set/since"]);
  });

  it("replaces the initial settings of rebuilt monitors with the operator's values", async () => {
    const monitors = new Monitors();
    monitors.settings.set("mds mds_log_warn_factor", "8.000000").set("mds mds_log_max_segments", "64");
    const settings = [
      { section: "mds", name: "mds_log_warn_factor", value: "3.000000", mask: "" },
      { section: "mds", name: "mds_log_max_segments", value: "512", mask: "" },
    ];
    await giveBack(monitors.ceph, { auth: [], keyStore: {}, settings }, [], signal);
    expect(monitors.settings.get("mds mds_log_warn_factor")).toBe("3.000000");
    expect(monitors.settings.get("mds mds_log_max_segments")).toBe("64");
  });

  it("brings keys of both kinds back to monitors that take the newer one only", async () => {
    const monitors = new Monitors();
    monitors.allowed = ["aes256k"];
    const auth = [...records.auth, { entity: "client.bob", key: newerKey, caps: { mon: "allow r" } }];
    expect(
      (await giveBack(monitors.ceph, { ...records, auth }, ["client.rgw.n1"], signal)).refused,
    ).toHaveLength(1);
    expect(monitors.keys.get("client.alice")).toBe(key(4));
    expect(monitors.keys.get("client.bob")).toBe(newerKey);
    expect(monitors.allowed).toEqual(["aes", "aes256k"]);
  });

  it("leaves monitors with the newer kind alone where no client needs another", async () => {
    const monitors = new Monitors();
    monitors.allowed = ["aes256k"];
    const auth = [{ entity: "client.bob", key: newerKey, caps: { mon: "allow r" } }];
    await giveBack(monitors.ceph, { ...records, auth }, ["client.rgw.n1"], signal);
    expect(monitors.allowed).toEqual(["aes256k"]);
  });

  it.each([1, 2, 3])("is completed by another run when the monitors went away at change %i", async (at) => {
    const monitors = new Monitors();
    monitors.diesAt = at;
    await expect(giveBack(monitors.ceph, records, ["client.rgw.n1"], signal)).rejects.toMatchObject({
      code: "CEPH_UNREACHABLE",
    });
    monitors.diesAt = 0;
    await giveBack(monitors.ceph, records, ["client.rgw.n1"], signal);
    expect([monitors.keys.size, monitors.settings.size, monitors.store.size]).toEqual([2, 2, 2]);
  });
});

it.each([
  ["are restored once that rebuild is done", "done", { isWaiting: false, isRestored: true }],
  ["wait while that rebuild is running", "open", { isWaiting: true, isRestored: false }],
  [
    "are discarded if the former monitors have returned",
    "abandoned",
    { isWaiting: false, isRestored: false },
  ],
])("records that were given for the next rebuild %s", async (_, state, expected) => {
  const monitors = new Monitors();
  let isWaiting = true;
  const entries = [
    { id: "1.5", kind: "ceph.mon-rebuild", state: "done" },
    { id: "1.9", kind: "ceph.mon-rebuild", state },
  ];
  const member = partialMember({
    cephView: { answers: true },
    document: { view: () => ({ nodes: {}, labels: {} }) },
    journal: {
      entries: () => entries,
      openEntries: () => entries.filter((one) => one.state === "open"),
      members: () => new Map(),
    },
    deps: {
      cephNode: { commands: monitors.ceph, kinds: registeredKinds },
      log: { info: () => undefined },
      store: {
        get: () => ({ ...records, nextRebuildAfter: "1.5" }),
        delete: () => {
          isWaiting = false;
        },
      },
    },
  });
  await restoreCephRecords(member)[0]?.run(signal);
  expect({ isWaiting, isRestored: monitors.keys.has("client.alice") }).toEqual(expected);
});
