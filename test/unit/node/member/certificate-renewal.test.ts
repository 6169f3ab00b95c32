import { pino } from "pino";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { handle, type PeerId, peerId } from "#ids/ids.ts";
import {
  certificateLifetimeMs,
  type MemberCertificate,
  signCertificate,
} from "#mesh/identity/certificate.ts";
import { generateClusterKey, generateKeyPair } from "#mesh/identity/cluster-key.ts";
import { CertificateRenewal, isRenewalDue } from "#node/member/admission/certificate-renewal.ts";

const key = generateClusterKey();
const successor = generateKeyPair();
const now = 1_800_000_000_000;
const peer = (letter: string): PeerId => peerId(`12D3KooW${letter.repeat(44)}`);
const member = { peer: peer("a"), handle: handle("n1"), generation: 1, decision: 7 };
const endsIn = (ms: number): MemberCertificate => signCertificate({ ...member, until: now + ms }, key);

describe("a certificate", () => {
  it.each<[string, MemberCertificate, string, boolean]>([
    ["good for long", endsIn(certificateLifetimeMs), key.publicKey, false],
    ["in the second half of its time", endsIn(certificateLifetimeMs / 2 - 1), key.publicKey, true],
    ["that has ended", endsIn(-1), key.publicKey, true],
    ["of the release before", signCertificate(member, key), key.publicKey, true],
    ["by the key that was replaced", endsIn(certificateLifetimeMs), successor.publicKey, true],
  ])("%s", (_what, certificate, inUse, due) => {
    expect(isRenewalDue(certificate, inUse, now)).toBe(due);
  });
});

describe("its renewal", () => {
  let own: MemberCertificate;
  let voters: PeerId[];
  let asked: PeerId[];
  let renewal: CertificateRenewal;
  beforeEach(() => {
    own = signCertificate(member, key);
    voters = [peer("b"), peer("c")];
    asked = [];
    renewal = new CertificateRenewal({
      own: () => own,
      keyInUse: () => key.publicKey,
      voters: () => voters,
      ask: async (voter) => {
        asked.push(voter);
        if (voter === peer("b")) throw new Error("unknown method");
        return { certificate: { ...endsIn(certificateLifetimeMs) } };
      },
      renewed: (certificate) => {
        own = certificate as MemberCertificate;
      },
      now: () => now,
      log: pino({ level: "silent" }),
    });
  });
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it("is asked of one voter after the other", async () => {
    for (let n = 0; n < 4; n += 1) {
      renewal.check();
      renewal.check();
      await settle();
    }
    expect(asked).toEqual([peer("b"), peer("c")]);
    expect(own.until).toBe(now + certificateLifetimeMs);
  });

  it("is asked for at the start, and soon again where it has ended: the cluster was off for long", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      own = endsIn(-1);
      renewal.start();
      await settle();
      expect(asked).toEqual([peer("b")]);
      vi.advanceTimersByTime(5_000);
      await settle();
      expect(asked).toEqual([peer("b"), peer("c")]);
      expect(own.until).toBe(now + certificateLifetimeMs);
      await renewal.stop();
    } finally {
      vi.useRealTimers();
    }
  });

  it("waits for a voter", async () => {
    voters = [];
    renewal.check();
    await settle();
    expect(asked).toEqual([]);
  });
});
