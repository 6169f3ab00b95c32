import { describe, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { readSources } from "#scripts/verify/checkout.ts";
import { Inputs } from "#scripts/verify/inputs.ts";
import { verifyOptions } from "#scripts/verify/options.ts";
import { selectFiles, suiteOf } from "#scripts/verify/suite.ts";

// The paths of pages are put together, because a test of the manual checks every path that it finds in a source file.
const page = (name: string): string => `docs/${name}.md`;

const sources = new Map(
  Object.entries({
    "src/main.ts": "",
    "src/README.md": "",
    [page("one")]: "See [two](two.md).",
    [page("two")]: "",
    [page("design/one")]: "",
    "scripts/tool.sh": '# It is not like other.sh.\n. "$here/part.sh"',
    "scripts/part.sh": "",
    "scripts/other.sh": "",
    "scripts/elsewhere/part.sh": "",
    "test/lab/support/shared.ts": 'readFileSync(join(import.meta.dirname, "client.py"))',
    "test/lab/support/client.py": "from wire import send",
    "test/lab/support/wire.py": "",
    "test/long/a.test.ts": 'import "../lab/support/shared.ts";\nshownLines("one.md");\n// See two.md.',
    "test/long/b.test.ts": 'import "../lab/support/shared.ts";\njoin(checkout, "scripts", "tool.sh");',
    "test/long/c.test.ts": 'readFileSync("test/long/b.test.ts");\nimport "../lab/f.test.ts";',
    "test/lab/f.test.ts": 'import "./support/own.ts";',
    "test/lab/support/own.ts": "",
    "test/vm/d.test.ts": "",
    "test/unit/e.test.ts": "",
  }),
);

it.each([
  ["src/main.ts", "a b c vm/d"],
  ["src/new.py", "a b c vm/d"],
  ["package-lock.json", "a b c vm/d"],
  ["src/README.md", ""],
  [page("one"), "a"],
  [page("two"), ""],
  [page("design/one"), ""],
  ["scripts/tool.sh", "b"],
  ["scripts/part.sh", "b"],
  ["scripts/other.sh", ""],
  ["scripts/elsewhere/part.sh", ""],
  ["test/lab/support/client.py", "a b"],
  ["test/lab/support/wire.py", "a b"],
  ["test/long/a.test.ts", "a"],
  ["test/long/b.test.ts", "b c"],
  ["test/lab/support/own.ts", "c"],
  ["test/vm/support/machine/boot", "vm/d"],
  ["test/unit/e.test.ts", ""],
])("a change of %s invalidates the files [%s]", (path, expected) => {
  const before = suiteOf(sources);
  const after = suiteOf(new Map([...sources, [path, `${sources.get(path)}\nchanged`]]));
  const changed = after.filter(({ fingerprint }, index) => fingerprint !== before[index]?.fingerprint);
  expect(changed.map(({ name }) => name).join(" ")).toBe(expected);
});

it("selects files by name, path or directory, and refuses an unknown name", () => {
  const selected = (...names: string[]) => selectFiles(suiteOf(sources), names).map(({ name }) => name);
  expect(selected("b", "test/long/a.test.ts")).toEqual(["a", "b"]);
  expect(selected("test/vm/")).toEqual(["vm/d"]);
  expect(() => selected("a", "e")).toThrow('"e" is not a long');
});

it.each(["--minutes 0", "--minutes 1.5", "--labs two", "--status --release", "--labs", "--all"])(
  "refuses the options %s",
  (line) => expect(() => verifyOptions(line.split(" "))).toThrow(expect.objectContaining({ code: "USAGE" })),
);

describe("in this checkout", () => {
  const own = readSources(checkout);
  const suite = suiteOf(own);
  const readers = (path: string) => suite.filter(({ inputs }) => inputs.has(path)).map(({ name }) => name);

  it("a page is an input only of the tests that read it", () => {
    expect(readers("docs/development.md")).toEqual(["manual-development"]);
    expect(readers("docs/glossary.md")).toEqual([]);
  });

  it("the lab's settings are an input of the long tests", () => {
    expect(readers("scripts/lab/ceph-extra.conf")).toEqual(expect.arrayContaining(["racks", "faults"]));
  });

  it("every support file is named by some test, or else its changes would invalidate no result", () => {
    const paths = [...own.keys()];
    const named = new Inputs(own).of(
      paths.filter((path) => /\.test\.ts$|^test\/(bench|lab\/shared)\//.test(path)),
    );
    const support = paths.filter((path) => /^test\/lab\/(support|fixtures)\//.test(path));
    expect(support.filter((path) => !named.has(path))).toEqual([]);
  });
});
