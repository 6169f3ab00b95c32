import { expect, it } from "vitest";
import { checkCreation } from "#features/access/shares/checks.ts";
import { createShareRequest } from "#features/access/shares/contract.ts";
import type { Call } from "#node/call.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { sampleShare } from "./samples.ts";

it("refuses only a new share in a cluster that has 1,000", async () => {
  const names = Array.from({ length: 1_000 }, (_, index) => `share${index}`);
  const services = Object.fromEntries(names.map((name) => [`share.${name}`, sampleShare({ name })]));
  const cluster = partialMember({ document: { view: () => ({ services }) } });
  const call = { cluster, ceph: partial<Call["ceph"]>({}), signal: new AbortController().signal };
  const create = (name: string) =>
    checkCreation(createShareRequest.parse({ name, quota_bytes: 2 ** 30 }), call);
  await expect(create("another")).rejects.toThrow("at most 1000 shares");
  await expect(create("share0")).rejects.toMatchObject({ code: "NAME_TAKEN" });
});
