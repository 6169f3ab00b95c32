import { describe, expect, it } from "vitest";
import { programs } from "#process/programs.ts";
import { distributionRelations, selfContainedRelations } from "#scripts/package/deb.ts";
import { hostTools, isRuntimeFile, runtimePrograms } from "#scripts/package/runtime/contents.ts";
import { hasOverlappingSegments, largestPageSize, parseElf } from "#scripts/package/runtime/elf.ts";
import { replaceString } from "#scripts/package/runtime/relocate.ts";
import { unresolved } from "#scripts/package/runtime/unresolved.ts";

const program = parseElf(
  "bin/store",
  `      [Requesting program interpreter: /lib64/ld-linux-x86-64.so.2]
 0x0000000000000001 (NEEDED)             Shared library: [libc.so.6]
 0x000000000000001d (RUNPATH)            Library runpath: [/usr/lib/store]
     1: 0000000000000000     0 FUNC    GLOBAL DEFAULT  UND sqrtf@GLIBC_2.43 (2)
     2: 0000000000000000     0 NOTYPE  WEAK   DEFAULT  UND __gmon_start__
     3: 0000000000001000    12 FUNC    GLOBAL DEFAULT   14 main
`,
);
const libc = (version: string) =>
  parseElf(
    "lib/libc.so.6",
    ` 0x000000000000000e (SONAME)             Library soname: [libc.so.6]
     7: 0000000000002000 0x1a2b3 IFUNC   WEAK   DEFAULT   16 sqrtf@@GLIBC_${version}
`,
  );

describe("the check that a runtime is self-contained", () => {
  it("reads what a program needs", () => {
    expect(program).toMatchObject({
      interpreter: "/lib64/ld-linux-x86-64.so.2",
      soname: null,
      hasSearchPath: true,
      needed: ["libc.so.6"],
      imports: ["sqrtf@GLIBC_2.43"],
    });
  });

  it("names a missing library", () => {
    expect(unresolved([program], [program])).toEqual(["bin/store needs the library libc.so.6"]);
  });

  it("names a symbol that only a newer C library has", () => {
    expect(unresolved([program], [libc("2.39")])).toEqual(["bin/store needs the symbol sqrtf@GLIBC_2.43"]);
    expect(unresolved([program], [libc("2.43")])).toEqual([]);
  });
});

describe("a patched executable", () => {
  it("counts as damaged if its segments overlap", () => {
    const segments = (size: string) => `  LOAD  0x000000 0x3fe000 0x3fe000 ${size} ${size} RW  0x1000
  LOAD  0x002000 0x400000 0x400000 0x021000 0x021000 R   0x1000`;
    expect(hasOverlappingSegments(segments("0x002000"))).toBe(false);
    expect(hasOverlappingSegments(segments("0x002001"))).toBe(true);
  });

  it.each([
    ["0x020000 0x030000", 65_536],
    ["0x024000 0x030000", 16_384],
    ["0x021000 0x030000", 4096],
    // The writable segment would replace the end of the code.
    ["0x004000 0x004000", 16_384],
  ])("with a second segment at %s loads with pages of up to %i bytes", (place, page) => {
    const output = `  LOAD  0x000000 0x000000 0x000000 0x003000 0x003000 R E 0x10000
  LOAD  ${place} 0x000000 0x001000 0x001000 RW  0x10000`;
    expect(largestPageSize(output)).toBe(page);
  });
});

describe("a compiled-in path", () => {
  const binary = Buffer.from("a\0/usr/lib/plugins\0/usr/lib/plugins/more\0");

  it("is replaced without moving any other byte", () => {
    expect(replaceString(binary, "/usr/lib/plugins", "/opt/x").toString()).toBe(
      `a\0/opt/x${"\0".repeat(11)}/usr/lib/plugins/more\0`,
    );
  });

  it("fails the build if the path is missing, ambiguous or too short", () => {
    expect(() => replaceString(binary, "/usr/lib/other", "/opt/x")).toThrow("exactly once");
    expect(() => replaceString(Buffer.concat([binary, binary]), "/usr/lib/plugins", "/opt/x")).toThrow(
      "exactly once",
    );
    expect(() => replaceString(binary, "/usr/lib/plugins", "/opt/lib/plugins2")).toThrow("does not fit");
  });
});

describe("the contents of the runtime", () => {
  it("include every program that the daemon starts, except those of coreutils, dpkg, apt, nftables, systemd and snapd", () => {
    const missing = programs.filter((name) => ![...runtimePrograms, ...hostTools].includes(name));
    expect(missing.sort()).toEqual([
      "dpkg-deb",
      "gpgv",
      "nft",
      "snapctl",
      "sqv",
      "sync",
      "systemctl",
      "systemd-run",
    ]);
  });

  it("include the C library and exclude system services", () => {
    const files = [
      "libc6_2.43_amd64.deb",
      "libsystemd0_259_amd64.deb",
      "systemd_259_amd64.deb",
      "sudo_1.9_amd64.deb",
    ];
    expect(files.map(isRuntimeFile)).toEqual([true, true, false, false]);
  });
});

it("installs fusermount3, ionice and choom together with restic", () => {
  const withRestic = [
    selfContainedRelations[0],
    distributionRelations.find((line) => line.includes("restic")),
  ];
  for (const line of withRestic) expect(line).toContain(" fuse3,");
  for (const [depends] of [selfContainedRelations, distributionRelations])
    expect(depends).toContain("util-linux (>= 2.33)");
});

it("recommends a time service, as Debian's Ceph does", () => {
  expect(selfContainedRelations.join("\n")).toMatch(/^Recommends:.* chrony \| time-daemon\b/m);
});
