import { describe, expect, it } from "vitest";
import type { Json } from "#ids/json.ts";
import { fieldsOf } from "#ids/json.ts";
import { completeHistory, type OtherHistory, readOtherHistory } from "#state/journal/rival-history.ts";
import { RecordChain } from "#test/support/journal-records.ts";
import { MemoryCopy } from "#test/support/memory-copy.ts";

/** A copy that continues the first `shared` records of another copy with `added` decisions of one kind. */
function continued(
  base: MemoryCopy | null,
  shared: number,
  added: number,
  kind: string,
  generation = 1,
): MemoryCopy {
  const chain = new RecordChain(base?.records.slice(0, shared));
  chain.generation = generation;
  for (let count = 0; count < added; count += 1) chain.open({ kind });
  const copy = new MemoryCopy();
  copy.append(chain.records);
  return copy;
}

function read(own: MemoryCopy, other: MemoryCopy): Promise<OtherHistory | null> {
  return readOtherHistory(own, async (body): Promise<Json> => {
    const { after, hash, limit } = fieldsOf(body);
    const known = other.hashAt(Number(after));
    const diverged = known !== "" && known !== hash;
    const records = diverged ? [] : other.records.slice(Number(after), Number(after) + Number(limit));
    return JSON.parse(JSON.stringify({ head: other.head(), diverged, records }));
  });
}

const snapshot = continued(null, 0, 7, "test.before");
const original = continued(snapshot, 7, 205, "test.original");
const rolledBack = continued(snapshot, 7, 3, "test.rival");

describe("readOtherHistory", () => {
  it("finds where the copies part, and reads the rest in pages", async () => {
    expect(await read(rolledBack, original)).toEqual({ common: 7, records: original.records.slice(7) });
    expect(await read(original, rolledBack)).toEqual({ common: 7, records: rolledBack.records.slice(7) });
    expect(await read(original, snapshot)).toEqual({ common: 7, records: [] });
  });

  it("ignores a copy that a recovery has superseded", async () => {
    expect(await read(continued(snapshot, 7, 1, "test.recovered", 2), original)).toBe(null);
  });
});

describe("completeHistory", () => {
  const complete = async (own: MemoryCopy, ...others: MemoryCopy[]) => {
    const histories = await Promise.all(others.map((other) => read(own, other)));
    return completeHistory(
      own,
      histories.flatMap((one) => one ?? []),
    );
  };

  it("chooses the longest of the other members' copies, even if this node's copy is longer", async () => {
    const shorter = continued(original, 9, 0, "");
    expect(await complete(rolledBack, snapshot, shorter, original)).toMatchObject({
      records: { length: 205 },
    });
    expect(await complete(rolledBack, shorter)).toMatchObject({ common: 7, records: { length: 2 } });
  });

  it("needs nothing if this node's copy has every record", async () => {
    expect(await complete(original, snapshot, original)).toBe(null);
  });

  it("reports a conflict if another member has followed the rolled-back voter", async () => {
    expect(await complete(rolledBack, original, rolledBack)).toBe("conflict");
    expect(await complete(rolledBack, continued(original, 8, 0, ""), rolledBack)).toBe("conflict");
  });
});
