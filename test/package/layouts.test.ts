// The check of our modules against Debian's sources of the bundled Samba and ganesha, with changes to those sources.
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { machineArchitecture } from "#scripts/debian/debian.ts";
import { runtimeCache } from "#scripts/package/runtime/build.ts";
import { checkOptions, layoutCheck } from "#scripts/package/runtime/layouts/check.ts";
import { ownModules } from "#scripts/package/runtime/modules.ts";

const checkout = join(import.meta.dirname, "../..");
const cache = join(runtimeCache(checkout), machineArchitecture());
const work = mkdtempSync(join(tmpdir(), "layouts-"));
afterAll(() => rmSync(work, { recursive: true, force: true }));

function build(path: string | undefined): string {
  const env = { ...process.env, PATH: path, MICROCEPH_CHECK_LAYOUTS: "1" };
  const script = join(checkout, "scripts/package/runtime/build.ts");
  const { status, stderr } = spawnSync(process.execPath, [script], { encoding: "utf8", env });
  return `${stderr}exit ${status}`;
}

it("stops the build if ceph_new's record has a new field, and passes with Debian's own source", () => {
  const markers = (): string[] => globSync(join(cache, "*.checked"));
  for (const marker of markers()) rmSync(marker);
  const unpackChanged = `#!/bin/sh
    /usr/bin/dpkg-source "$@" || exit
    for target; do :; done
    find "$target" -name vfs_ceph_new.c -exec sed -i 's/^\\tstruct UserPerm \\*uperm;/void *inserted; &/' {} +`;
  writeFileSync(join(work, "dpkg-source"), unpackChanged, { mode: 0o755 });
  expect(build(`${work}:${process.env.PATH}`)).toMatch(/vfs_ceph_fh.user.*\[LAYOUT_MISMATCH\]\nexit 4$/s);
  expect(markers()).toEqual([]);
  expect(build(process.env.PATH)).toMatch(/attributes.c matches .*exit 0$/s);
  expect(markers()).toHaveLength(1);
}, 3_600_000);

const vfs = "samba/source3/include/vfs.h";
const libcephfs = "usr/include/cephfs";
const ganesha = "nfs-ganesha/src/include";

it.each([
  ["a bit field", vfs, "bool closing : 1;", "bool inserted : 1; $&", "files_struct.closing"],
  ["a field of an open file", vfs, "uint64_t fnum;", "long inserted; $&", "files_struct.fnum"],
  ["a conditional field", vfs, "uint64_t fnum;", "\n#ifdef X\nlong inserted;\n#endif\n$&", "stray"],
  ["a last field of a name", vfs, "*fsp_link;", "*fsp_link, *inserted;", "smb_filename_end.fsp"],
  ["a slot", vfs, "int (*openat_fn)", "void (*inserted)(void); $&", "the slot of open_at"],
  ["a slot's parameter", vfs, "int (*chdir_fn)(", "$&int inserted, ", "cast between"],
  ["a function's parameter", vfs, "int smb_vfs_call_lstat(", "$&int inserted, ", "cast between"],
  ["a constant", vfs, "vfs_translate_to_unix = 0", "inserted, vfs_translate_to_unix", "TRANSLATE_TO_UNIX"],
  [
    "a part of a private name",
    "samba/source3/modules/vfs_default.c",
    "offload_write_state {",
    "new_$&",
    "offload_write_state",
  ],
  ["a field of libcephfs", `${libcephfs}/ceph_ll_client.h`, "stx_ino;", "inserted, $&", "ceph_statx.inode"],
  [
    "a parameter of libcephfs",
    `${libcephfs}/libcephfs.h`,
    "int ceph_ll_walk(",
    "$&int inserted, ",
    "cast between",
  ],
  [
    "an attribute of ganesha",
    `${ganesha}/fsal_types.h`,
    "fsal_acl_t *acl;",
    "long inserted; $&",
    "fsal_attrlist.acl",
  ],
  [
    "an operation of ganesha",
    `${ganesha}/fsal_api.h`,
    "struct fsal_obj_ops {",
    "$& void *inserted;",
    "operation_tables",
  ],
])("notices %s that was inserted", (_, file, from, to, complaint) => {
  const path = join(cache, "sources", file);
  const original = readFileSync(path, "latin1");
  expect(original).toContain(from);
  writeFileSync(path, original.replace(from, to), "latin1");
  try {
    const complaints = ownModules.map(({ program, mainSource }) => {
      const sources = {
        program: join(cache, "sources", program),
        libcephfs: join(cache, "sources", libcephfs),
      };
      const input = layoutCheck(mainSource, { ...sources, isSystemFunction: () => true });
      const args = ["-S", "-nostdinc", ...checkOptions, "-o", join(work, "check.s"), "-xc", "-"];
      return spawnSync("gcc", args, { input, encoding: "utf8" }).stderr;
    });
    expect(complaints.join()).toMatch(new RegExp(`error: .*${complaint}`));
  } finally {
    writeFileSync(path, original, "latin1");
  }
});
