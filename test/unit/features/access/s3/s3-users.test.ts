import { describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { s3Endpoints } from "#features/access/s3/contract.ts";
import type { RadosgwAdmin } from "#features/access/s3/radosgw-admin.ts";
import { S3Users } from "#features/access/s3/s3-users.ts";
import type { Json } from "#ids/json.ts";

const failed = (text: string): MicrocephError => new MicrocephError("PROGRAM_FAILED", text);

/** Users and the objects of their buckets, as `radosgw-admin` shows and removes them. */
class FakeGateways {
  readonly users = new Map<string, Map<string, number>>();
  readonly locked = new Set<string>();
  /** The buckets that hold a delete marker. */
  readonly marked = new Set<string>();
  /** Objects that one call removes before its deadline. */
  perCall = Number.POSITIVE_INFINITY;
  readonly asked: string[] = [];
  /** Called before each question. */
  before = (_words: string): void => {};

  readonly ask: RadosgwAdmin = async (words) => {
    const said = words.join(" ");
    this.asked.push(said);
    this.before(said);
    const value = (option: string): string =>
      words.find((word) => word.startsWith(`--${option}=`))?.slice(option.length + 3) ?? "";
    const name = value("uid");
    const buckets = this.users.get(name);
    switch (`${words[0]} ${words[1]}`) {
      case "bucket stats": {
        if (name !== "") return this.#stats().filter(({ owner }) => owner === name);
        const stats = this.#stats().find(({ marker }) => marker === value("bucket"));
        if (stats === undefined) throw failed("failure: (2002)");
        return stats;
      }
      case "metadata list":
        return this.#stats().map(({ marker }) => marker);
      case "bucket list":
        return this.marked.has(value("bucket")) ? [{ flags: 7 }] : [];
      case "bucket rm":
        if (this.marked.has(value("bucket")) && !words.includes("--purge-objects")) return null;
        return this.#removeBucket(value("bucket"));
      case "user info":
        if (buckets === undefined) throw failed("could not fetch user info: no user info saved");
        return { user_id: name };
      default:
        if (buckets === undefined) throw failed("could not remove user: no user info saved");
        if (buckets.size > 0 && !words.includes("--purge-data")) {
          throw failed("could not remove user: must specify purge data to remove user with buckets");
        }
        for (const [bucket, objects] of buckets) this.#removeFrom(buckets, bucket, objects);
        this.users.delete(name);
        return null;
    }
  };

  /** The marker of each bucket is its qualified name. */
  #stats() {
    return [...this.users].flatMap(([owner, own]) =>
      [...own].map(([bucket, objects]) => {
        const tenant = /^(.*)\$/.exec(owner)?.[1] ?? "";
        return {
          ...{ bucket, owner, tenant, marker: tenant === "" ? bucket : `${tenant}/${bucket}` },
          object_lock_enabled: this.locked.has(bucket),
          usage: { "rgw.main": { num_objects: objects, size_actual: 7 * objects } },
        };
      }),
    );
  }

  #removeBucket(name: string): null {
    const { owner = "", bucket = "" } = this.#stats().find(({ marker }) => marker === name) ?? {};
    const own = this.users.get(owner);
    if (own === undefined) throw failed("could not get bucket info");
    this.#removeFrom(own, bucket, own.get(bucket) ?? 0);
    return null;
  }

  #removeFrom(own: Map<string, number>, bucket: string, objects: number): void {
    const left = Math.max(0, objects - this.perCall);
    if (left > 0) {
      own.set(bucket, left);
      throw new MicrocephError("DEADLINE_EXCEEDED", "radosgw-admin did not finish");
    }
    own.delete(bucket);
  }
}

function gateways(): { readonly fake: FakeGateways; readonly users: S3Users } {
  const fake = new FakeGateways();
  fake.users.set(
    "alice",
    new Map([
      ["photos", 5],
      ["films", 2],
    ]),
  );
  fake.users.set("bob", new Map([["bobs", 1]]));
  return { fake, users: new S3Users(fake.ask, () => []) };
}

describe("a user who is removed", () => {
  it("goes with all that is in its buckets, and says how far it is; nobody else's go", async () => {
    const { fake, users } = gateways();
    fake.perCall = 2;
    const told: [number, string][] = [];
    await users.checkRemoval("alice", true);
    expect(await users.remove("alice", true, (progress, text) => told.push([progress, text]))).toEqual({
      name: "alice",
    });
    expect(told).toEqual([
      [0, "removing bucket photos"],
      [18, "bucket photos still holds 3 objects"],
      [36, "bucket photos still holds 1 object"],
      [45, "removing bucket films"],
      [90, "removing alice"],
    ]);
    expect([...fake.users.keys()]).toEqual(["bob"]);
  });

  it("of a tenant leaves the bucket of the same name that is another's", async () => {
    const { fake, users } = gateways();
    fake.users.set("acme$tina", new Map([["photos", 5]]));
    fake.perCall = 2;
    await users.checkRemoval("acme$tina", true);
    await users.remove("acme$tina", true, () => {});
    expect([...fake.users.keys()]).toEqual(["alice", "bob"]);
    expect(fake.users.get("alice")?.get("photos")).toBe(5);
  });

  it("keeps a locked bucket that appears after the others were removed", async () => {
    const { fake, users } = gateways();
    fake.before = (words) => {
      if (!words.startsWith("user rm")) return;
      fake.users.get("alice")?.set("records", 1);
      fake.locked.add("records");
    };
    await expect(users.remove("alice", true, () => {})).rejects.toMatchObject({ code: "USER_HAS_BUCKETS" });
    expect(fake.users.get("alice")?.get("records")).toBe(1);
  });

  it("keeps the remaining objects of a bucket that gets object lock during the removal", async () => {
    const { fake, users } = gateways();
    fake.perCall = 2;
    fake.before = (words) => void (words.startsWith("bucket rm") && fake.locked.add("photos"));
    await expect(users.remove("alice", true, () => {})).rejects.toMatchObject({ code: "BUCKET_NOT_EMPTY" });
    expect(fake.users.get("alice")?.get("photos")).toBe(3);
  });

  it("keeps all its buckets while one with object lock holds a delete marker", async () => {
    const { fake, users } = gateways();
    fake.users.get("alice")?.set("records", 0);
    fake.locked.add("records");
    fake.marked.add("records");
    await expect(users.checkRemoval("alice", true)).rejects.toThrow("delete markers: records");
    fake.marked.clear();
    // This marker arrives after the job's own check.
    fake.before = (words) => void (words.startsWith("bucket rm") && fake.marked.add("records"));
    await expect(users.remove("alice", true, () => {})).rejects.toMatchObject({ code: "BUCKET_NOT_EMPTY" });
    expect(fake.users.get("alice")?.size).toBe(3);
    fake.before = () => {};
    fake.marked.clear();
    await users.remove("alice", true, () => {});
    expect([...fake.users.keys()]).toEqual(["bob"]);
  });

  it("keeps its buckets unless they are meant", async () => {
    const { fake, users } = gateways();
    await expect(users.checkRemoval("alice", false)).rejects.toMatchObject({ code: "USER_HAS_BUCKETS" });
    await expect(users.remove("alice", false, () => {})).rejects.toMatchObject({ code: "USER_HAS_BUCKETS" });
    await expect(users.checkRemoval("carol", true)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect(fake.asked.some((words) => words.startsWith("bucket rm"))).toBe(false);
    expect(fake.users.get("alice")?.size).toBe(2);
  });

  it("is gone when the removal runs again after an end at any question", async () => {
    for (let endAt = 1; ; endAt += 1) {
      const { fake, users } = gateways();
      let asked = 0;
      let ended = false;
      const remove = (): Promise<unknown> => users.remove("alice", true, () => {});
      fake.before = () => {
        asked += 1;
        if (asked !== endAt) return;
        ended = true;
        throw new Error("killed");
      };
      await remove().catch((error: Error) => expect(error.message).toBe("killed"));
      fake.before = () => {};
      await remove();
      expect([...fake.users.keys()]).toEqual(["bob"]);
      // Once more, after its end was not written down.
      await remove();
      if (!ended) break;
    }
  });

  it("is given up when nothing goes any more, or Ceph refuses", async () => {
    const { fake, users } = gateways();
    fake.perCall = 0;
    await expect(users.remove("alice", true, () => {})).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
    fake.before = (words) => {
      if (words.startsWith("bucket rm")) throw failed("no such pool");
    };
    await expect(users.remove("alice", true, () => {})).rejects.toMatchObject({ code: "PROGRAM_FAILED" });
    expect(fake.users.get("alice")?.get("photos")).toBe(5);
  });
});

describe("a user's keys", () => {
  const older = { access_key: "Z", secret_key: "z", create_date: "2026-01-01T00:00:00.000000Z" };
  const newer = { access_key: "A", secret_key: "a", create_date: "2026-02-01T00:00:00.000000Z" };
  /** Ceph lists the keys in alphabetical order. */
  const usersWith = (before: Json[], after = before): S3Users =>
    new S3Users(
      async ([noun]) => ({ user_id: "alice", keys: noun === "key" ? after : before }),
      () => [],
    );

  it("end with the newest key", async () => {
    expect((await usersWith([newer, older]).get("alice")).keys).toEqual([
      { access_key: "Z", secret_key: "z" },
      { access_key: "A", secret_key: "a" },
    ]);
  });

  it("end with the key that was just created, whatever its date", async () => {
    const created = { access_key: "A", secret_key: "a" };
    expect((await usersWith([older], [created, older]).addKey("alice")).keys.at(-1)).toEqual(created);
  });

  it("can be removed, except the last key, which backups need", async () => {
    expect((await usersWith([newer, older], [newer]).removeKey("alice", "Z")).keys).toHaveLength(1);
    await expect(usersWith([older], []).removeKey("alice", "Z")).rejects.toThrow("only key");
  });
});

it.each(["a-b$c", "price 5$x"])(
  "refuses to create the user %j, whose tenant Ceph would refuse",
  async (name) => {
    const users = new S3Users(
      () => expect.unreachable(),
      () => [],
    );
    await expect(users.create(name, name, false)).rejects.toMatchObject({ code: "USAGE" });
  },
);

it.each([
  ["team$", false],
  ["$", false],
  ["team$oidc$", false],
  ["team$alice", true],
  ["$oidc$alice", true],
])("accepts %j as the name of a user: %s", (user, isValid) =>
  expect(s3Endpoints.removeS3User.params.safeParse({ user }).success).toBe(isValid),
);
