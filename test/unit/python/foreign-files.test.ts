// The names and the tags of files that come from another system.
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { pythonDirectory } from "#python/task.ts";

const tags = "com.apple.metadata\uf022_kMDItemUserTags";

/** Runs a program in an empty directory, and returns its variable `result`. */
function resultOf(program: string): unknown {
  using directory = mkdtempDisposableSync(join(tmpdir(), "foreign-files-"));
  const args = ["-B", "-c", `import json, os\n${program}\nprint(json.dumps(result))`];
  const env = { PYTHONPATH: pythonDirectory };
  return JSON.parse(execFileSync("/usr/bin/python3", args, { cwd: directory.path, env, encoding: "utf8" }));
}

it("gives each name a spelling that clients can open, and recognises all of its spellings", () => {
  // Without SMB, with SMB beside NFS writers, and with SMB as the only writer.
  const rows = [
    ["Mu\u0308nchen", "M\u00fcnchen", "M\u00fcnchen"],
    ["a:b.", "a:b\uf029", "a\uf022b\uf029"],
    ["a\ufe55b", "a:b", "a\ufe55b"],
    ["aux.c", "aux.c", "aux_.c"],
    ["\ufa19\u2126", "\ufa19\u2126", "\ufa19\u2126"],
  ];
  const result = resultOf(`from microceph_tasks.shares.names import *
rows, namings = ${JSON.stringify(rows)}, [Naming.of(one) for one in ("exact", "ignore-case", "mapped")]
result = [[[usable_name(row[0], one) for one in namings], len(set(map(common_spelling, row)))] for row in rows]`);
  expect(result).toEqual(rows.map((row) => [row, 1]));
});

it("reads the tags of a directory from the attributes of Samba and of Netatalk", () => {
  const result = resultOf(`import plistlib
from microceph_tasks.imports.sources import LocalSource
native, red, result = "com.apple.metadata:_kMDItemUserTags", plistlib.dumps(["Red"], fmt=plistlib.FMT_BINARY), []
for name, zeros in ("DosStream.${tags}:$DATA", 1), (f"DosStream.{native}:$DATA", 1), (native, 0), (native, 1):
    os.mkdir("folder")
    os.setxattr("folder", "user." + name, red + bytes(zeros))
    result.append({name: plistlib.loads(data) for name, data in LocalSource(".").streams(("folder",)).items()})
    os.rmdir("folder")`);
  expect(result).toEqual(Array(4).fill({ [tags]: ["Red"] }));
});

it("reads the tags in a Mac's AppleDouble file, and none from a file that is cut off", () => {
  const result = resultOf(`from struct import pack
from microceph_tasks.imports.apple_double import streams_in
file = pack(">II16xH6I34x", 0x51607, 0x20000, 2, 9, 50, 138, 2, 188, 0) + pack(">4s4I14xH", b"ATTR", 0, 188, 184, 4, 2)
file += pack(">IIHB5s", 184, 1, 0, 2, b"a") + pack(">IIHB37s", 185, 3, 0, 36, b"com.apple.metadata:_kMDItemUserTags")
result = [{name: data.decode() for name, data in streams_in(one).items()} for one in (file + b"xRed", file[:140])]`);
  expect(result).toEqual([{ [tags]: "Red" }, {}]);
});
