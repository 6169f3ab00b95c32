import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { isInstalled } from "#process/is-installed.ts";
import { pythonDirectory } from "#python/task.ts";
import { folded, matchesSearch } from "#web/model/search.ts";

it.each([
  ["", true],
  ["cafe", true],
  [" TEAM  café ", true],
  ["cafe\u0301", true],
  ["cafe plans", false],
])("finds the name Café team by %j: %s", (search, isFound) => {
  expect(matchesSearch("Café team", search)).toBe(isFound);
});

it.each(["lodz", "soren", "ŁÓDŹ", "strasse", "aero"])("finds Łódź Søren Ærø Straße by %j", (search) => {
  expect(matchesSearch("Łódź Søren Ærø Straße", search)).toBe(true);
});

it.skipIf(!isInstalled("python3"))(
  "folds Latin, Greek and Cyrillic letters as the search for files does",
  () => {
    const codes = [...Array(0x500).keys(), ...Array.from({ length: 0x200 }, (_, at) => 0x1e00 + at)];
    const letters = codes.map((code) => String.fromCodePoint(code)).filter((one) => /\p{L}/u.test(one));
    const program = `import json, sys, unittest.mock
sys.modules["cephfs"] = sys.modules["rados"] = unittest.mock.MagicMock()
from microceph_tasks.snapshots.search import folded
print(json.dumps([folded(one) for one in json.load(sys.stdin)]))`;
    const env = { PATH: process.env.PATH, PYTHONPATH: pythonDirectory, PYTHONUTF8: "1" };
    const input = JSON.stringify(letters);
    const output = execFileSync("python3", ["-Bc", program], { env, input, encoding: "utf8" });
    expect(JSON.parse(output)).toEqual(letters.map(folded));
  },
);
