import { expect, it } from "vitest";
import { allowLargeFiles } from "#features/storage/file-systems/file-size-limit.ts";
import type { Json } from "#ids/json.ts";

const tib = 2 ** 40;

function fileSystem(limit: number) {
  const mdsmap = { created: "2026-03-04T10:00:00.000000+0000", max_file_size: limit };
  const keys: Record<string, string> = {};
  const run = async ([group, verb, name = "", value = "", bytes]: readonly string[]): Promise<Json> => {
    if (verb === "set" && group === "fs") mdsmap.max_file_size = Number(bytes);
    else if (verb === "set") keys[name] = value;
    return group === "fs" ? { id: 1, mdsmap } : keys;
  };
  return { mdsmap, check: () => allowLargeFiles({ run }, "shares", {}).then(() => mdsmap.max_file_size) };
}

it("raises Ceph's default limit once, so that an operator can choose it again", async () => {
  const { mdsmap, check } = fileSystem(tib);
  expect(await check()).toBe(16 * tib);
  mdsmap.max_file_size = tib;
  expect(await check()).toBe(tib);
});

it.each([tib / 2, 2 * tib, 64 * tib])("keeps an operator's limit of %d bytes", async (limit) => {
  expect(await fileSystem(limit).check()).toBe(limit);
});
