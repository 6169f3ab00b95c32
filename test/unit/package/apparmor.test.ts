import { readdirSync, readFileSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import { describe, expect, it } from "vitest";
import { cephsModules } from "#ceph/orchestrator/manager-modules.ts";
import { programs } from "#process/programs.ts";

const root = join(import.meta.dirname, "..", "..", "..");
const profile = readFileSync(join(root, "packaging/deb/microcephd.apparmor"), "utf8");

/** The words of a variable of the profile, whatever lines they are on. */
function variable(name: string): string[] {
  const lines = profile.matchAll(new RegExp(`^@\\{${name}\\} \\+?= (.*)$`, "gm"));
  return [...lines].flatMap(([, words = ""]) => words.split(" ")).sort();
}

/** The modes with which the profile lets the daemon start the file. */
function executionModes(path: string): string[] {
  const rules = profile.matchAll(/^ {2}(\S+) (\w*x),$/gm);
  return [...rules].flatMap(([, pattern = "", mode = ""]) => {
    const glob = pattern.replace(/@\{(\w+)\}/g, (_, name: string) => {
      const values = variable(name);
      return values.length === 1 ? values.join() : `{${values.join()}}`;
    });
    return matchesGlob(path, glob) ? mode : [];
  });
}

/** Files of the daemon whose text has this. */
function sourcesWith(pattern: RegExp): string[] {
  const source = join(root, "src");
  return readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.startsWith("cli/"))
    .filter((name) => pattern.test(readFileSync(join(source, name), "utf8")))
    .sort();
}

describe("the AppArmor profile", () => {
  it("knows of every place below /usr that the source names", () => {
    // The setup script for Incus runs on the client, and not in the daemon.
    expect(sourcesWith(/["`]\/usr\/(?!(local\/)?s?bin)/)).toEqual(["features/access/connect/setup/incus.ts"]);
    expect(profile).toContain(`\n  ${cephsModules()}/ r,\n`);
  });

  it("lets the daemon start what the source names, and no more", () => {
    // A snap has no profile of ours; `modprobe` leads to `kmod`.
    const direct = programs.filter((name) => name !== "snapctl");
    expect(variable("microcephd_programs")).toEqual([...direct, "kmod"].sort());
  });

  it.each(["/usr/bin/", "/usr/lib/cargo/bin/coreutils/", "/usr/bin/gnu"])(
    "allows the coreutils that the daemon needs, and no others, as %sNAME",
    (prefix) => {
      const modes = ["readlink", "sync", "rm"].map((name) => executionModes(prefix + name));
      expect(modes).toEqual([["mrix"], ["PUx"], []]);
    },
  );

  // An update keeps a profile that the owner has edited, which may not allow this host's `readlink`.
  it("is not needed to resolve the path that the service starts", () => {
    const service = readFileSync(join(root, "packaging/deb/microcephd.service"), "utf8");
    expect(service).toContain(`\nExecStart=${variable("microcephd_lib")}/bin/microcephd `);
  });

  it("knows of every way to start a program", () => {
    expect(sourcesWith(/from "(?:node:child_process|execa)"/)).toEqual([
      "ceph/command/ceph-process.ts",
      // Processes instead of services, which the package does not ask for.
      "ceph/runner/start-supervisor.ts",
      // It starts `ceph`, which the profile does not confine.
      "features/cluster/services/system-disk/disk-guard.ts",
      // The installer runs only on the stick, without the profile.
      "installer/system.ts",
      "installer/write-disk.ts",
      "process/run-program.ts",
      "state/etcd/etcd-process.ts",
      "version/installed.ts",
    ]);
  });
});
