import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { manPage } from "#scripts/package/man.ts";
import { npmManifest, npmVersion } from "#scripts/package/npm.ts";

const root = join(import.meta.dirname, "..", "..", "..");

describe("a manual page", () => {
  it("has our reference pages' headings, lists, tables and code, and nothing that roff would obey", () => {
    const page = [
      ...["# `tool`", "", "<!-- generated -->", "", "Does *not* stop; see [errors](errors.md).", ""],
      ...["## `tool add NAME`", "", "- `--dry-run`: only say", "", "```text", ".hidden -x", "```", ""],
      ...["| port | for |", "| --- | --- |", "| `80` | web |", "", "'quoted"],
    ].join("\n");
    const about = { name: "tool", section: 8, date: "2026-11-28", version: "1" };
    const roff = manPage(page, about);
    expect(roff).toContain('.TH TOOL 8 2026-11-28 "MicroCeph Mesh 1" "MicroCeph Mesh"\n.SH NAME\ntool \\- ');
    expect(roff).toContain(".SH \\fBtool add NAME\\fR\n");
    expect(roff).toContain(".TP\n\\fB\\-\\-dry\\-run\\fR\nonly say\n");
    expect(roff).toContain(".nf\n\\&.hidden \\-x\n.fi\n");
    expect(roff).toContain(".TP\n\\fB80\\fR\nweb\n");
    expect(roff).toContain("\\&'quoted");
    expect(roff).toContain("see errors.");
    expect(roff).not.toContain("generated");
  });
});

describe("the package for npm", () => {
  it("has both programs, requires Node 26, and has no dependencies", async () => {
    const checkout = await readFile(join(root, "package.json"), "utf8");
    const manifest = JSON.parse(npmManifest(checkout, "0.1.0~202611290034.d2a4abc1"));
    expect(manifest).toMatchObject({
      ...{
        name: "microceph-mesh",
        version: "0.1.0-202611290034.d2a4abc1",
        license: "Apache-2.0",
        os: ["linux"],
      },
      bin: { microceph: "bin/microceph", microcephd: "bin/microcephd" },
    });
    for (const key of ["dependencies", "optionalDependencies", "devDependencies", "scripts", "private"]) {
      expect(manifest).not.toHaveProperty(key);
    }
    expect(manifest.engines).toEqual({ node: ">=26.10" });
    expect(npmVersion("1.2.3")).toBe("1.2.3");
  });
});

it("npm's service has the settings of Debian's, except for the program's path, its users, manual pages, AppArmor and the shutdown unit", async () => {
  const settings = async (way: string): Promise<string[]> =>
    (await readFile(join(root, "packaging", way, "microcephd.service"), "utf8"))
      .replace(/^ExecStart=\S+/m, "")
      .split("\n")
      .filter(
        (line) =>
          !/^(?:#|Documentation=|ExecStartPre=-systemd-sysusers |AppArmorProfile=|Wants=microcephd-shutdown)/.test(
            line,
          ),
      );
  expect(await settings("npm")).toEqual(await settings("deb"));
});
