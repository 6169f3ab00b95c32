import { expect, test, vi } from "vitest";
import { requestedCipher } from "#api/contract/microceph-values.ts";
import * as keyKind from "#ceph/daemons/key-kind.ts";
import { checkCipher } from "#features/lifecycle/members/default-cipher.ts";
import { formatFor } from "#version/formats.ts";

test("MicroCeph's names of the key types are read without regard to case", () => {
  const names = [undefined, "Auto", " AES-128 ", "aes256KRB5"];
  expect(names.map((name) => requestedCipher(name))).toEqual([null, null, "aes", "aes256k"]);
  expect(() => requestedCipher("des")).toThrow("unsupported default cipher");
});

test("a type is refused if an earlier member would replace it, or if the installed Ceph lacks it", async () => {
  const format = formatFor.olderCipher;
  vi.spyOn(keyKind, "installedKeyKind").mockResolvedValue("aes");
  await checkCipher("aes", format);
  await expect(checkCipher("aes", format - 1)).rejects.toMatchObject({ code: "MEMBERS_NOT_UPGRADED" });
  await expect(checkCipher("aes256k", format)).rejects.toThrow("does not support");
});
