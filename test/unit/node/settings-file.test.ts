import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { parseSettings } from "../../../src/node/settings.ts";

const folder = mkdtempSync(join(tmpdir(), "settings-"));
afterAll(() => rmSync(folder, { recursive: true }));

function settingsOf(content: string | Buffer, inherited: Record<string, string> = {}) {
  writeFileSync(join(folder, "microcephd"), content);
  return parseSettings(["--settings", join(folder, "microcephd")], inherited);
}

const page = readFileSync(new URL("../../../docs/install.md", import.meta.url), "utf8");
const shown = /^MICROCEPH_ADMISSION=.*?(?=^```)/ms.exec(page)?.[0] ?? "";
const windows = `\ufeff${shown.replaceAll("\n", "\r\n")}`;

it.for<[string, string | Buffer]>([
  ["as the manual shows it", shown],
  ["as Notepad saves it", windows.trimEnd()],
  ["as PowerShell writes it", Buffer.from(windows, "utf16le")],
  ["as a shell script", shown.replace(/^M/gm, "export M")],
  ["with blanks", shown.replace(/^(\w+)=/gm, "  $1 = ")],
  ["with quotes and capitals", shown.replace("approve", '"Approve"').replace("shut", "'SHUT'")],
  ["with a line that goes on", shown.replace(" eth1", " \\\n  eth1")],
  ["with comments, and an empty value", `${shown}#MICROCEPH_EXPECT=9\n; it's\nMICROCEPH_RUNNER=\n`],
])("reads /etc/default/microcephd %s", ([, content]) => {
  expect(settingsOf(content, { MICROCEPH_EXPECT: "5 # as systemd reads it" })).toEqual(
    parseSettings(["--admission", "approve", "--expect", "5", "--window-shut", "--interface", "eth1"], {}),
  );
});

it.for([String.raw`"--name \"attic #2\""`, `"--name='attic #2'"`])(
  "keeps the quoted words of %s",
  (value) => {
    expect(settingsOf(`MICROCEPH_OPTIONS=${value}`)).toMatchObject({ name: "attic #2" });
  },
);

it("does without the file, but not with one that it cannot read", () => {
  const inherited = { MICROCEPH_OPTIONS: "--expect 4" };
  expect(parseSettings(["--settings", join(folder, "none")], inherited)).toMatchObject({ expect: 4 });
  expect(() => parseSettings(["--settings", folder], {})).toThrow(`cannot read ${folder}`);
});
