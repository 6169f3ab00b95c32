import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { cephKeyKind, keyOf, makeCephKey } from "#ceph/config/keyring.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { keyMaker, renewKey } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { handle, osdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type FakeNode, fakeNode } from "../ceph/daemons/fake-node.ts";
import { registeredKinds } from "./registered.ts";

const older = (seconds: number): string => makeCephKey((size) => new Uint8Array(size), seconds * 1000);
const newer = (seconds: number): string =>
  makeCephKey((size) => new Uint8Array(size), seconds * 1000, "aes256k");

/** Monitors that prefer the newer kind, or know no other than the older; silent for some questions. */
class Monitors {
  readonly keys = new Map([
    ["mgr.n1", older(1)],
    ["osd.3", older(2)],
  ]);
  knowsBoth = true;
  silentFor = 0;
  losesReply = false;
  #made = 10;

  readonly ceph = {
    run: async (words: readonly string[]): Promise<Json> => {
      if (this.silentFor > 0) {
        this.silentFor -= 1;
        throw new MicrocephError("CEPH_UNREACHABLE", "no monitor answers");
      }
      const [, verb, entity = ""] = words;
      if (verb === "dump") {
        const cipher = { name: "aes256k" };
        const ciphers = { auth_preferred_cipher: cipher, auth_service_cipher: cipher };
        return this.knowsBoth ? { ...ciphers, auth_allowed_ciphers: [cipher] } : {};
      }
      if (verb === "rotate") {
        if (!this.knowsBoth) throw refusedError(words, { errno: "EINVAL", message: "invalid command" });
        this.#made += 1;
        this.keys.set(entity, newer(this.#made));
        if (this.losesReply) {
          this.losesReply = false;
          throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
        }
      }
      return [{ entity, key: this.keys.get(entity) ?? "", caps: { mon: "allow r" } }];
    },
    runWithInput: async (_words: readonly string[], input: string): Promise<Json> => {
      const entity = /\[(.*)\]/.exec(input)?.[1] ?? "";
      expect(input).toContain('caps mon = "allow r"');
      this.keys.set(entity, keyOf(input, entity) ?? "");
      return null;
    },
  } satisfies Partial<CephCommands>;
}

describe("another key for a daemon of this node", () => {
  let fake: FakeNode;
  let monitors: Monitors;
  let node: CephNode;
  const { signal } = new AbortController();

  beforeEach(async () => {
    fake = await fakeNode();
    monitors = new Monitors();
    const access = { adminKey: older(3) };
    node = {
      kinds: registeredKinds,
      deps: fake.deps,
      handle: handle("n1"),
      commands: monitors.ceph,
      access,
    } as unknown as CephNode;
  });
  afterEach(() => fake.remove());

  const kept = async (type: "mgr" | "osd", id: string): Promise<string | undefined> =>
    keyOf(await readFile(join(fake.deps.paths.dataDir(type, id), "keyring"), "utf8"), `${type}.${id}`);

  it("is of the kind that monitors prefer, and stands beside its data", async () => {
    await renewKey(node, "mgr", signal);
    expect(await kept("mgr", "n1")).toBe(monitors.keys.get("mgr.n1"));
    expect(cephKeyKind(monitors.keys.get("mgr.n1"))).toBe("aes256k");
  });

  it("is waited for while no monitor answers: by then it may have been given", async () => {
    monitors.silentFor = 1;
    await renewKey(node, "mgr", signal);
    expect(await kept("mgr", "n1")).toBe(monitors.keys.get("mgr.n1"));
  });

  it("is not replaced a second time after a lost reply", async () => {
    monitors.losesReply = true;
    await renewKey(node, "mgr", signal);
    expect([await kept("mgr", "n1"), monitors.keys.get("mgr.n1")]).toEqual([newer(11), newer(11)]);
  });

  it("is made here where monitors cannot make one, and opens what the former one did", async () => {
    monitors.knowsBoth = false;
    await renewKey(node, "mgr", signal);
    const key = await kept("mgr", "n1");
    expect(key).toBe(monitors.keys.get("mgr.n1"));
    expect(key).not.toBe(older(1));
    expect(cephKeyKind(key)).toBe("aes");
  });

  it("for everybody is of that kind too, and like the administrator's while nobody says", async () => {
    expect(cephKeyKind((await keyMaker(node))())).toBe("aes256k");
    monitors.silentFor = 1;
    expect(cephKeyKind((await keyMaker(node))())).toBe("aes");
  });

  it("of an OSD is in its folder", async () => {
    await mkdir(fake.deps.paths.dataDir("osd", 3), { recursive: true });
    await renewKey(node, osdId(3), signal);
    expect(await kept("osd", "3")).toBe(monitors.keys.get("osd.3"));
  });
});
