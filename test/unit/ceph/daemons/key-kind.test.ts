import { describe, expect, it } from "vitest";
import { cephKeyKind, makeCephKey } from "#ceph/config/keyring.ts";
import { cipherOptions, installedKeyKind, makeKeyLike } from "#ceph/daemons/key-kind.ts";

describe("the kind of a cluster's keys", () => {
  it.each([
    ["usage: monmaptool [--print]\n  [--auth-allowed-ciphers <cipher1,…>]", "aes256k"],
    ["usage: monmaptool [--print]", "aes"],
  ] as const)("is what the installed Ceph takes in a new one: %j", async (said, kind) => {
    for (const result of [
      { exitCode: 0, stdout: said, stderr: "" },
      { exitCode: 1, stdout: "", stderr: said },
    ]) {
      expect(await installedKeyKind({ run: async () => result })).toBe(kind);
    }
  });

  it("is told to a new map where that is not the newer one, which it takes by itself", async () => {
    const options = (kind: "aes" | "aes256k", help: string): Promise<string[]> =>
      cipherOptions(
        { run: async () => ({ exitCode: 0, stdout: help, stderr: "" }) },
        makeCephKey((size) => new Uint8Array(size), 0, kind),
      );
    expect(await options("aes", "[--auth-allowed-ciphers <cipher1,…>]")).toContain("aes,aes256k");
    expect(await options("aes", "")).toEqual([]);
    expect(await options("aes256k", "[--auth-allowed-ciphers <cipher1,…>]")).toEqual([]);
  });

  it.each(["aes", "aes256k"] as const)("stays %s for every further key", (kind) => {
    const known = makeCephKey((size) => new Uint8Array(size), 0, kind);
    const next = makeKeyLike(known);
    expect(cephKeyKind(next)).toBe(kind);
    expect(next).not.toBe(known);
  });
});
