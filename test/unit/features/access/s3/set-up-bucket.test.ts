import { expect, it, onTestFinished, vi } from "vitest";
import * as admin from "#features/access/s3/radosgw-admin.ts";
import { checkBucketSetup, createWithOwner } from "#features/access/s3/set-up-bucket.ts";
import * as packages from "#node/services/service-packages.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

const request = { name: "photos", owner: "alice" };
const firstRun = { memory: null, remember: () => undefined, signal: new AbortController().signal };

/** No gateway listens, so a bucket exists only if `buckets` lists it. */
function usersOf(owners: Set<string>, buckets = async () => []): Parameters<typeof createWithOwner>[0] {
  const keys = [{ access_key: "access", secret_key: "secret" }];
  const get = async (name: string) => ({ name, display_name: name, keys, swift_keys: [], endpoints: [] });
  return {
    list: async () => [...owners].map((name) => ({ name })),
    create: (name) => {
      owners.add(name);
      return get(name);
    },
    remove: async (name) => {
      owners.delete(name);
      return { name };
    },
    get,
    buckets,
  };
}

it.each([
  { before: [], after: [] },
  { before: ["alice"], after: ["alice"] },
])("leaves the owners $before as they were if no gateway creates the bucket", async ({ before, after }) => {
  const owners = new Set<string>(before);
  const creation = createWithOwner(usersOf(owners), request, firstRun);
  await expect(creation).rejects.toMatchObject({ code: "SERVICE_REFUSED" });
  expect([...owners]).toEqual(after);
});

it("tries again after a restart, and removes the owner of the interrupted run if the bucket is refused", async () => {
  const owners = new Set(["alice"]);
  let attempts = 0;
  const users = usersOf(owners, async () => {
    if (++attempts === 2) throw new Error("refused at the second attempt");
    return [];
  });
  const creation = createWithOwner(users, request, { ...firstRun, memory: { isNewOwner: true } });
  await expect(creation).rejects.toThrow("second attempt");
  expect([...owners]).toEqual([]);
});

it.each([
  [null, true],
  [{ isNewOwner: true }, undefined],
])(
  "reports a bucket as unchanged, unless an interrupted run may have created it (%j)",
  async (memory, expected) => {
    const users = {
      ...usersOf(new Set(["alice"])),
      buckets: async () => [{ ...request, objects: 3, bytes: 9 }],
    };
    expect((await createWithOwner(users, request, { ...firstRun, memory })).unchanged).toBe(expected);
  },
);

/** Checks a request on a cluster whose cached view shows its storage as ready after some renewals. */
function checkWith(osds: number, renewalsUntilReady: number): Promise<void> {
  vi.spyOn(admin, "hasGateway").mockReturnValue(false);
  vi.spyOn(packages, "assertPackages").mockResolvedValue();
  onTestFinished(() => void vi.restoreAllMocks());
  let renewals = 0;
  const cephView = {
    answers: true,
    health: { osds: { up: osds, total: osds } },
    get storageReady() {
      return renewals >= renewalsUntilReady;
    },
    async renewed() {
      renewals += 1;
    },
  };
  const commands = { pools: async () => [], osdTree: async () => ({ osds: Array(osds).fill({}) }) };
  const document = { view: () => ({ services: {} }) };
  const cluster = partialMember({ cephView, document, deps: { cephNode: { commands } } });
  const call = partial<Parameters<typeof checkBucketSetup>[1]>({ cluster, signal: firstRun.signal });
  return checkBucketSetup({ ...request, vip: "none" }, call);
}

it("accepts a bucket directly after the first disk, while the number of copies is being chosen", async () => {
  await expect(checkWith(1, 2)).resolves.toBeUndefined();
});

it("refuses a bucket at once in a cluster without disks", async () => {
  await expect(checkWith(0, 2)).rejects.toMatchObject({ code: "OSD_NEEDED" });
});
