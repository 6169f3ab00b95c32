import { describe, expect, it } from "vitest";
import { handle, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { signCertificate } from "#mesh/identity/certificate.ts";
import { generateClusterKey } from "#mesh/identity/cluster-key.ts";
import { isTokenProved, tokenPublicKey } from "#mesh/identity/token-proof.ts";
import type { LobbyClient } from "#mesh/membership/context.ts";
import { presentToken } from "#mesh/membership/present-token.ts";
import { now, peer } from "./fixtures.ts";

const key = generateClusterKey();
const self = peer("s");
const secret = "0123456789abcdef0123456789abcdef";
const greeting = (id: PeerId): Json => ({
  ...{ v: 1, id, name: "n", version: "1", state: "member", window: { open: false, until: null } },
  ...{ disks: { count: 0, bytes: 0 }, mayFound: false, founding: null, founded: false, claim: null },
  ...{ joining: null, sees: [], seesCount: 0, clusters: [], foundings: [], networks: [], cluster: null },
  certificate: {
    ...signCertificate({ peer: id, handle: handle("h"), generation: 1, decision: 1 }, key),
  },
  meshPort: null,
});

/** Lobbies of members, each with what it answers to a token; all that was shown to them. */
function lobbies(members: readonly [PeerId, (request: Record<string, Json>) => Json][]) {
  const heard: Record<string, Json>[] = [];
  const lobby: LobbyClient = {
    ask: async ({ port }, request) => {
      const [id, answer] = members[port] ?? [peer("x"), () => null];
      const asked = request as Record<string, Json>;
      if (asked.kind === "hello") return { peer: id, reply: greeting(id) };
      heard.push(asked);
      return { peer: id, reply: answer(asked) };
    },
  };
  const at = members.map((_, port) => ({ address: "10.0.0.1", port }));
  const show = () => {
    const { signal } = new AbortController();
    return presentToken(lobby, self, { lobbies: at, cluster: key.id, secret, at: now, signal });
  };
  return { show, heard };
}

const honours = (): Json => ({ v: 1, ok: true });

describe("a node with a join token", () => {
  it("shows it to nobody: a removed member at a listed address learns nothing of use", async () => {
    const { show, heard } = lobbies([
      [peer("r"), () => ({ error: "unknown-kind" })],
      [peer("q"), () => ({ v: 1, refused: "bad-token" })],
      [peer("m"), honours],
    ]);
    expect(await show()).toBe("honoured");
    expect(heard).toHaveLength(3);
    expect(JSON.stringify(heard)).not.toContain(secret);
    const proofs = heard.map(({ proof }) => String(proof));
    const isFor = (proof: string | undefined, member: PeerId): boolean =>
      isTokenProved(tokenPublicKey(secret), proof ?? "", { cluster: key.id, joiner: self, member });
    expect([isFor(proofs[0], peer("r")), isFor(proofs[2], peer("m"))]).toEqual([true, true]);
    expect(isFor(proofs[0], peer("m"))).toBe(false);
  });

  it("hears that admission is closed, unless a member says otherwise", async () => {
    const closed = (): Json => ({ v: 1, refused: "admission-closed" });
    const bad = (): Json => ({ v: 1, refused: "bad-token" });
    expect(
      await lobbies([
        [peer("q"), closed],
        [peer("m"), bad],
      ]).show(),
    ).toBe("closed");
    expect(
      await lobbies([
        [peer("q"), closed],
        [peer("m"), honours],
      ]).show(),
    ).toBe("honoured");
  });
});
