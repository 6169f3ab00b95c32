import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { programEnvironment } from "#process/program-environment.ts";
import { normalize } from "#scripts/package/runtime/relocate.ts";
import { lintProject, lintTree, type SnapTree } from "#scripts/package/snap/lint.ts";
import { metaYaml, parseProject, type SnapProject } from "#scripts/package/snap/project.ts";

const folder = join(import.meta.dirname, "..", "..", "..", "snap");
const text = readFileSync(join(folder, "snap.yaml"), "utf8");
const project = parseProject(text);
const hookFiles = readdirSync(join(folder, "hooks"));
const everything: SnapTree = { isProgram: () => true, exists: () => true };

/** The project with one thing changed, as text, so that the parser sees it too. */
function changed(from: string, to: string): SnapProject {
  expect(text).toContain(from);
  return parseProject(text.replace(from, to));
}

describe("snap.yaml", () => {
  it("has no fault, and every hook is a program", () => {
    expect(lintProject(project)).toEqual([]);
    expect(lintTree(project, everything, hookFiles)).toEqual([]);
    for (const hook of hookFiles)
      expect(statSync(join(folder, "hooks", hook)).mode & 0o111, hook).toBe(0o111);
  });

  it.each([
    ["summary: Ceph that", `summary: ${"long ".repeat(20)}Ceph that`, "characters; 78 are shown"],
    ["- block-devices", "- block-device", "app daemon: snapd has no interface block-device"],
    [
      "interface: kernel-module-load",
      "interface: kernel-modules",
      "plug load-rbd: snapd has no interface kernel-modules",
    ],
    ["base: core24", "base: core25", "there is no base core25"],
    ["- $SNAP_COMMON/state/conf", "- /etc/ceph", "slot ceph-conf: /etc/ceph is not below"],
    ["bind: $SNAP_COMMON/state/conf", "bind: /var/lib/ceph", "layout /etc/ceph: /var/lib/ceph is not below"],
    ["bind: $SNAP_COMMON/state/conf", "bind: $SNAP_COMMON/../conf", "is not below $SNAP"],
    ["  /etc/ceph:", "  /run/ceph:", "layout /run/ceph: snapd allows none in /run"],
    ["  /etc/ceph:", "  /opt/microceph/conf:", "lies in layout /opt/microceph"],
    ["  /etc/ceph:", "  /ceph:", "would be a new folder of the root"],
    ["  pre-refresh:\n", "  before-refresh:\n", "snapd runs no hook before-refresh"],
    [
      "command: usr/bin/rados\n",
      "command: usr/bin/rados\n    stop-mode: sigterm\n",
      "app rados is no service, and has stop-mode",
    ],
    ["- block-devices", "- dm-crypt", "app daemon names dm-crypt twice"],
  ])("is refused with %j changed", (from, to, fault) => {
    expect(lintProject(changed(from, to)).join("\n")).toContain(fault);
  });

  it.each([
    ["summary: Ceph that clusters itself\n", ""],
    ["summary: Ceph", "sumary: Ceph"],
    ["daemon: simple", "daemon: simpel"],
    ["stop-mode: sigterm", "stop-mode: term"],
    ["refresh-mode: restart", "refresh-mode: never"],
    ["name: microceph\n", "name: MicroCeph\n"],
    ["grade: devel", "grade: devel\ngrade: stable"],
  ])("is not read with %j changed", (from, to) => {
    expect(() => changed(from, to)).toThrow();
  });
});

describe("the folder that is packed", () => {
  it("has every program, hook and layout that the project names", () => {
    const lacks = (missing: string): string[] => {
      const there = (path: string): boolean => path !== missing;
      const tree = { isProgram: there, exists: there };
      return lintTree(project, tree, hookFiles);
    };
    expect(lacks("bin/microcephd-service")).toEqual([
      "app daemon: there is no program bin/microcephd-service",
    ]);
    expect(lacks("meta/hooks/remove")).toEqual(["hook remove may not be executed"]);
    expect(lacks("etc/netconfig")).toHaveLength(1);
    const without = hookFiles.filter((hook) => hook !== "remove");
    expect(lintTree(project, everything, without)).toEqual(["hook remove has no file in snap/hooks"]);
    expect(lintTree(project, everything, [...hookFiles, "begin"])).toEqual(["snapd runs no hook begin"]);
  });
});

describe("the packages of the snap", () => {
  it("bring every program that the daemon starts", () => {
    const tree = { exists: () => true, isProgram: (path: string) => !/bin\/(?:wipefs|sync)$/.test(path) };
    expect(lintTree(project, tree, hookFiles)).toEqual([
      "the daemon starts wipefs, which the snap does not contain",
    ]);
  });

  it("contain no setuid program, and no absolute link to a file that the snap has itself", () => {
    const tree = mkdtempSync(join(tmpdir(), "snap-"));
    try {
      for (const folder of ["bin", "sbin"]) mkdirSync(join(tree, folder));
      const links = { "sbin/modprobe": "/bin/kmod", "sbin/sh": "/bin/sh", "sbin/lsmod": "../bin/kmod" };
      for (const [link, target] of Object.entries(links)) symlinkSync(target, join(tree, link));
      for (const [file, mode] of [
        ["bin/kmod", 0o755],
        ["bin/su", 0o6755],
      ] as const) {
        writeFileSync(join(tree, file), "");
        chmodSync(join(tree, file), mode);
      }
      normalize(tree);
      const modes = ["bin/kmod", "bin/su"].map((file) => statSync(join(tree, file)).mode & 0o7777);
      expect(modes).toEqual([0o755, 0o755]);
      const targets = Object.keys(links).map((link) => readlinkSync(join(tree, link)));
      expect(targets).toEqual(["../bin/kmod", "/bin/sh", "../bin/kmod"]);
    } finally {
      rmSync(tree, { recursive: true });
    }
  });
});

describe("meta/snap.yaml", () => {
  it("is snap/snap.yaml with a version and one architecture", () => {
    const meta = parse(metaYaml(project, { version: "1.2.3", architecture: "arm64" })) as Record<
      string,
      unknown
    >;
    expect(meta).toMatchObject({
      name: "microceph",
      version: "1.2.3",
      architectures: ["arm64"],
      base: "core24",
    });
    expect(Object.keys(meta.apps as object)).toEqual(Object.keys(project.apps));
    // The charm looks for `microceph.nfs` among the services.
    expect(meta.apps).toHaveProperty("nfs.daemon");
    expect(JSON.stringify(meta)).not.toContain("TRIPLET");
    expect(() => metaYaml(project, { version: "1", architecture: "mips" })).toThrow("architecture mips");
  });

  it("gives daemons the same environment as the first release, so that a refresh restarts no gateway", () => {
    const { environment } = parse(metaYaml(project, { version: "1", architecture: "amd64" })) as SnapProject;
    const inSnap = (paths: string): string => paths.replace(/[^:]+/g, "/snap/$$SNAP_NAME/current/$&");
    const triplet = "x86_64-linux-gnu";
    expect(programEnvironment(environment)).toEqual({
      PATH: `${inSnap("usr/lib/microceph-mesh/bin:usr/sbin:usr/bin:sbin:bin")}:${programEnvironment({}).PATH}`,
      LD_LIBRARY_PATH: inSnap(`usr/lib/${triplet}:lib/${triplet}:usr/lib/${triplet}/ceph:usr/lib/ganesha`),
      PYTHONHOME: inSnap("usr"),
      LANG: "C.UTF-8",
    });
  });
});
