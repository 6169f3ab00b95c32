import { describe, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { readCertificate, storeCertificatePair } from "#features/cluster/certificates/gateway-store.ts";

const one = { certificate: "certificate of one\n", key: "key of one\n" };
const two = { ...one, key: "another key\n" };

describe("a gateway's certificate", () => {
  it("is kept under its digest, and found there again", async () => {
    const kept = new Map<string, string>();
    const ceph = {
      setSecret: async (name: string, value: string) => void kept.set(name, value),
      // What can be read as JSON is not handed out as text.
      secret: async (name: string) => {
        const text = kept.get(name);
        try {
          return text === undefined || typeof JSON.parse(text) === "string" ? text : undefined;
        } catch {
          return text;
        }
      },
    } as unknown as CephCommands;
    const call = { deadlineMs: 1000 };
    const digest = await storeCertificatePair(ceph, one, call);
    expect(await storeCertificatePair(ceph, two, call)).not.toBe(digest);
    expect(await readCertificate(ceph, digest, call)).toEqual(one);
    expect(await readCertificate(ceph, "0".repeat(64), call)).toBeUndefined();
  });
});
