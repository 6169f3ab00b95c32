import { pino } from "pino";
import { describe, expect, it } from "vitest";
import { handle, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { signCertificate, signTombstone } from "#mesh/identity/certificate.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import type { Context } from "#mesh/membership/context.ts";
import { MemberRole } from "#mesh/membership/member-role.ts";
import { now, peer } from "./fixtures.ts";

const key = generateClusterKey();
const [self, other] = [peer("s"), peer("f")];
const fields = (one: PeerId, decision: number) => ({
  peer: one,
  handle: handle("h"),
  generation: 1,
  decision,
});

/** What becomes of a member whose introduction is answered with its own tombstone. */
async function afterTombstone(isMember: boolean): Promise<string> {
  const tombstone = { ...signTombstone(fields(self, 9), key) } as unknown as Json;
  const record = { current: { state: "member", certificate: signCertificate(fields(self, 3), key) } };
  const work: Promise<void>[] = [];
  const context = {
    self,
    record,
    clock: { now: () => now },
    log: pino({ level: "silent" }),
    neighbours: () => [
      { peer: other, certificate: signCertificate(fields(other, 4), key), answeredAt: now, failures: 0 },
    ],
    memberView: () => ({
      meshPort: 7444,
      connected: () => false,
      isMember: () => isMember,
      succession: () => [],
    }),
    ask: async () => ({ v: 1, tombstone }),
    become: (next: typeof record.current) => {
      record.current = next;
    },
    background: (_what: string, run: () => Promise<void>) => work.push(run()),
    wake: () => undefined,
  } as unknown as Context;
  new MemberRole(context).step();
  expect(work).toHaveLength(1);
  await Promise.all(work);
  return record.current.state;
}

describe("a member that is shown its tombstone", () => {
  it("believes a member", async () => {
    expect(await afterTombstone(true)).toBe("removed");
  });

  it("does not believe one that only holds a certificate: a removed voter can sign both", async () => {
    expect(await afterTombstone(false)).toBe("member");
  });
});
