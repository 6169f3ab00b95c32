import { expect, it } from "vitest";
import { storageGuards } from "#features/access/connect/feature.ts";
import type { Call } from "#node/call.ts";

const record = {
  kind: "linux",
  fs: "files",
  folder: null,
  mount: "/mnt/files",
  pool: "images",
  image: "laptop",
};
const services = { "connect.laptop": { ...record, addresses: [] } };
const call = { cluster: { document: { view: () => ({ services }) } } } as unknown as Call;

it("names the clients of a pool or file system whose removal is not confirmed yet", () => {
  const removePool = (pool: string, confirmed: boolean) => () =>
    storageGuards.removePool?.({ pool, confirmed, force: false }, call);
  expect(removePool("images", false)).toThrow("these clients use it: laptop");
  expect(removePool("images", true)).not.toThrow();
  expect(removePool("other", false)).not.toThrow();
  expect(() =>
    storageGuards.removeFileSystem?.({ name: "files", confirmed: false, force: false }, call),
  ).toThrow("laptop");
});
