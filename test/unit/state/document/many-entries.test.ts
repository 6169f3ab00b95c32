import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { z } from "zod";
import { DurableDocument } from "#state/document/durable-document.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty } from "#state/document/merge-rule.ts";
import { merge, type TestNode, TestNodes } from "./fixture.ts";

const schema = z.object({ size: z.int(), tags: z.array(z.string()) });
const item = new EntryKind<z.output<typeof schema>>({ key: "item.", schema, merge: byProperty({}) });
const size = new EntryKind({ key: "size.", schema: z.object({ bytes: z.int() }), merge: "observed" });
let nodes: TestNodes;
let a: TestNode;
let b: TestNode;

beforeEach(async () => {
  nodes = new TestNodes();
  a = nodes.add({ entries: [item, size] });
  b = nodes.add({ entries: [item, size] });
  for (const node of [a, b]) await node.document.replica.convert(AbortSignal.timeout(10_000));
});
afterEach(() => {
  vi.restoreAllMocks();
  nodes.remove();
});

const itemsOn = ({ document }: TestNode) => item.all(document.view().services);

it("reads and validates only the changed entry, on the member that wrote it and on another", () => {
  for (let id = 0; id < 30; id += 1) item.put(a.document, { size: id, tags: [] }, `${id}`);
  merge(a, b);
  for (const node of [a, b]) expect(itemsOn(node).size).toBe(30);
  const [reads, validations] = [vi.spyOn(DurableDocument.prototype, "values"), vi.spyOn(schema, "safeParse")];
  item.put(a.document, { size: 700, tags: [] }, "7");
  merge(a, b);
  for (const node of [a, b]) expect(itemsOn(node).get("7")?.size).toBe(700);
  expect(new Set(reads.mock.calls.flat())).toEqual(new Set(["service/item.7"]));
  expect(validations.mock.calls.length).toBeLessThan(10);
});

it("collects the entries of a kind once for each version of the document", () => {
  item.put(a.document, { size: 1, tags: [] }, "1");
  expect(itemsOn(a)).toBe(itemsOn(a));
  item.put(a.document, { size: 2, tags: [] }, "2");
  expect(itemsOn(a).size).toBe(2);
});

it("does not let one reader change the entry that other readers get", () => {
  item.put(a.document, { size: 1, tags: ["kept"] }, "1");
  expect(() => itemsOn(a).get("1")?.tags.pop()).toThrow(TypeError);
});

it("ignores none of the entries of 500 users and 1,000 shares", () => {
  const edits = Array.from({ length: 4500 }, (_, id) => ({
    key: `service/size.${id}`,
    value: '{"bytes":1}',
  }));
  a.document.replica.change(edits);
  expect(size.all(a.document.view().services).size).toBe(4500);
});
