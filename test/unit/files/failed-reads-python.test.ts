import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { pythonDirectory } from "#python/task.ts";

/** The last line that the program prints in an empty directory, while the function `os.NAME` fails with `code`. */
function runFailing(name: string, code: string, setUp: string, call: string): string | undefined {
  using directory = mkdtempDisposableSync(join(tmpdir(), "failed-reads-"));
  const program = `import errno, os
${setUp}
def fail(*_): raise OSError(errno.${code}, "${code}")
os.${name} = fail
${call}`;
  const { stdout, stderr } = spawnSync("/usr/bin/python3", ["-B", "-c", program], {
    cwd: directory.path,
    env: { PYTHONPATH: pythonDirectory },
    encoding: "utf8",
  });
  return (stdout + stderr).trim().split("\n").at(-1);
}

it("does not report a restore as placed if its staging directory cannot be checked", () => {
  const setUp = "from microceph_tasks.backup.files import place; os.mkdir('written-by-a-client')";
  const call = "place({'directory': '', 'recorded': '01234567', 'shares': None})";
  expect(runFailing("lstat", "EIO", setUp, call)).toBe("OSError: [Errno 5] EIO");
});

it.each([
  ["EIO", "OSError: [Errno 5] EIO"],
  ["ENOTSUP", "{}"],
])("imports a file without its streams only if its file system has none (%s)", (code, result) => {
  const setUp = "from microceph_tasks.imports.sources import LocalSource; open('file', 'w').close()";
  expect(runFailing("listxattr", code, setUp, "print(LocalSource('.').streams(('file',)))")).toBe(result);
});
