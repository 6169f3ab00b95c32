import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { withExactWeights, withRule } from "#ceph/command/crush-source.ts";

const directory = mkdtempSync(join(tmpdir(), "microceph-crush-source-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function crushtool(...args: string[]): string {
  return execFileSync("crushtool", args, { cwd: directory, encoding: "utf8" });
}

/** Compiles a map, and returns everything that it contains. */
function compiled(source: string): { rules: { rule_id: number; rule_name: string }[] } {
  writeFileSync(join(directory, "source"), source);
  crushtool("-c", "source", "-o", "map");
  return JSON.parse(crushtool("-i", "map", "--dump"));
}

// The weights 31/65536 and 119236/65536 both lose a unit if they are rounded to five places and then rounded down.
const original = `device 0 osd.0 class ssd
device 1 osd.1 class hdd
type 0 osd
type 1 host
type 11 root
host 1.00001 {
id -2
alg straw2
item osd.0 weight 0.0004730224609375
item osd.1 weight 1.81939697265625
}
root default {
id -1
alg straw2
item 1.00001
}
rule first {
id 0
type replicated
step take default class ssd
step emit
}
rule third {
id 2
type erasure
step take default
step emit
}
choose_args 18446744073709551615 {
{ bucket_id -2 weight_set [ [ 0.0004730224609375 0.0004730224609375 ] ] }
}
`;

it("adds a rule under a free ID, and changes nothing else in the map", () => {
  const before = compiled(original);
  crushtool("-d", "map", "-o", "decompiled");
  const decompiled = readFileSync(join(directory, "decompiled"), "utf8");
  expect(compiled(decompiled), "a plain round trip changes weights").not.toEqual(before);

  const after = compiled(
    withRule(withExactWeights(decompiled), "added", "replicated", ["take default", "emit"]),
  );
  expect(after.rules[1]).toMatchObject({ rule_id: 1, rule_name: "added" });
  expect({ ...after, rules: after.rules.toSpliced(1, 1) }).toEqual(before);
});
