import { expect, it } from "vitest";
import { createWithOwner } from "../../../../../src/features/access/s3/set-up-bucket.ts";

it.each([
  { before: [], after: [] },
  { before: ["alice"], after: ["alice"] },
])("leaves the owners $before as they were if no gateway creates the bucket", async ({ before, after }) => {
  const owners = new Set<string>(before);
  const keys = [{ access_key: "access", secret_key: "secret" }];
  const get = async (name: string) => ({ name, display_name: name, keys, swift_keys: [], endpoints: [] });
  const users: Parameters<typeof createWithOwner>[0] = {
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
    buckets: async () => [],
  };
  const creation = createWithOwner(users, { name: "photos", owner: "alice" }, new AbortController().signal);
  await expect(creation).rejects.toMatchObject({ code: "SERVICE_REFUSED" });
  expect([...owners]).toEqual(after);
});
