import { entryId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { hashOfToken, proveToken, tokenIdOf, tokenPublicKey } from "#mesh/identity/token-proof.ts";
import { honourToken, tokenVerdicts } from "#node/member/admission/token-use.ts";
import { admitKind } from "#state/journal/members.ts";
import type { Entry } from "#state/journal/types.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { Random } from "#test/support/virtual-time.ts";
import { cluster, merge, peer, TestNodes } from "#test/unit/state/document/fixture.ts";

const startsAt = Date.parse("2026-01-01T00:00:00.000Z");
const secret = "s".repeat(32);
const turns = 40;

/**
 * Three nodes show one join token to members that hear of each other now and then, while the lease goes round: whom the
 * cluster admits by it. `bound`: holders see in the journal for whom the token was used.
 */
export function tokenStory(seed: number, bound = true): ReadonlySet<PeerId> {
  const random = new Random(seed);
  const nodes = new TestNodes();
  let now = startsAt;
  try {
    const members = Array.from({ length: 3 }, () => nodes.add({ now: () => now }));
    const [first] = members;
    const token = { name: "n4", hash: hashOfToken(secret), key: tokenPublicKey(secret), used: null };
    const expiresAt = new Date(now + 3_600_000).toISOString();
    first?.document.setToken(tokenIdOf(secret), { ...token, expiresAt });
    for (const member of members) if (member !== first && first !== undefined) merge(first, member);

    const joiners = [peer(20), peer(21), peer(22)];
    const entries: Entry[] = [];
    const admitted = new Set<PeerId>();
    for (let turn = 0; turn < turns; turn += 1) {
      now += random.whole(1, 2_000);
      const member = random.pick(members);
      const what = random.next();
      if (what < 0.4) {
        const joiner = random.pick(joiners);
        const proof = proveToken(secret, { cluster, joiner, member: member.self });
        // A member's copy of the journal may end anywhere.
        const copy = bound ? entries.slice(0, random.whole(0, entries.length)) : [];
        const runtime = partialMember({
          document: member.document,
          self: member.self,
          options: { cluster: { id: cluster } },
          journal: { entries: () => copy },
          wake: () => undefined,
        });
        honourToken(runtime, joiner, { id: tokenIdOf(secret), proof }, now);
      } else if (what < 0.7) {
        const other = random.pick(members);
        if (other !== member) merge(member, other);
      } else {
        for (const [joiner, verdict] of tokenVerdicts(member.document, now, bound ? entries : [])) {
          if (admitted.has(joiner)) continue;
          admitted.add(joiner);
          entries.push(admission(entries.length + 1, { peer: joiner, token: verdict.token }));
        }
      }
    }
    return admitted;
  } finally {
    nodes.remove();
  }
}

function admission(revision: number, body: Json): Entry {
  const number = { generation: 1, revision };
  return {
    id: entryId(`${revision}-${admitKind}`),
    kind: admitKind,
    body,
    agent: null,
    state: "done",
    number,
    openedNumber: number,
    handed: false,
    result: null,
    reason: "simulated",
    openedAt: "2026-01-01T00:00:00.000Z",
    closedAt: "2026-01-01T00:00:00.000Z",
  };
}
