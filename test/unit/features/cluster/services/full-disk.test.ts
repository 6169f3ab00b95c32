import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { watchFreeSpace } from "#features/cluster/services/system-disk/free-space.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { MemberNews } from "#node/member/network/member-news.ts";
import { partialMember } from "#test/support/partial-member.ts";

it("gossips a full disk and its end once each, and answers polls, without a store or a document", () => {
  const sent: Json[] = [];
  const newsOf = (self: string): MemberNews =>
    new MemberNews(
      partialMember({
        self,
        mesh: { publish: async (_, body) => void sent.push(body) },
        ...{ voter: {}, lobby: { answer: () => [] }, relay: { head: 0 } },
      }),
    );
  const [full, other] = [newsOf("n1"), newsOf("n2")];
  for (const isFull of [true, true, false, false]) {
    full.reportFullDisk(isFull);
    other.eventHeard("n1" as PeerId, sent.at(-1) ?? null);
    expect([...other.fullDisks]).toEqual(isFull ? ["n1"] : []);
    expect(full.own()).toMatchObject({ fullDisk: isFull });
  }
  expect(sent).toHaveLength(2);
});

it.each([
  ["has free space", tmpdir()],
  ["reports no size", "/proc"],
])("does not call a file system full that %s", async (_, stateDir) => {
  const reports: boolean[] = [];
  const member = partialMember({
    options: { settings: { stateDir } },
    reportFullDisk: (isFull) => void reports.push(isFull),
  });
  for (const { run } of watchFreeSpace(member)) await run(new AbortController().signal);
  expect(reports).toEqual([false]);
});
