import { describe, expect, it } from "vitest";
import { handle } from "#ids/ids.ts";
import { signCertificate, verifyCertificate } from "#mesh/identity/certificate.ts";
import { generateClusterKey, generateKeyPair } from "#mesh/identity/cluster-key.ts";
import { keyChainOf, signKeyStep } from "#mesh/identity/succession.ts";
import { peer } from "../membership/fixtures.ts";

const first = generateClusterKey();
const [second, third] = [generateKeyPair(), generateKeyPair()];
const steps = [signKeyStep(first, second.publicKey), signKeyStep(second, third.publicKey)];
const member = { peer: peer("m"), handle: handle("n1"), generation: 1, decision: 7 };
const certificate = signCertificate(member, { ...first, successor: third });

describe("a certificate by a key that took the place of the first", () => {
  it("is good for who knows the first one only, as the release before does", () => {
    const { seal: _, ...rest } = certificate;
    expect(verifyCertificate(certificate, { cluster: first.id })).toEqual(certificate);
    expect(verifyCertificate(rest)).toBeUndefined();
    const forged = { ...certificate, seal: { ...certificate.seal, key: second.publicKey } };
    expect(verifyCertificate(forged)).toBeUndefined();
  });

  it("leads back to each former key, by their signatures alone", () => {
    expect([...keyChainOf(certificate, steps)]).toEqual([third.publicKey, second.publicKey, first.publicKey]);
    expect([...keyChainOf(certificate, [])]).toEqual([third.publicKey]);
    expect([...keyChainOf(signCertificate(member, first), steps)]).toEqual([first.publicKey]);
  });

  it("cannot be had by a former key: who was removed has no line from the key in use", () => {
    const own = generateKeyPair();
    const made = signCertificate(member, { ...first, successor: own });
    const claimed = { ...signKeyStep(second, own.publicKey), before: third.publicKey };
    expect(keyChainOf(made, [...steps, claimed]).has(third.publicKey)).toBe(false);
    expect(keyChainOf(made, [...steps, signKeyStep(second, own.publicKey)]).has(third.publicKey)).toBe(false);
  });
});
