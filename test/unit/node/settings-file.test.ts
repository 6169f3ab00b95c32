import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { parseSettings } from "#node/settings.ts";

const folder = mkdtempSync(join(tmpdir(), "settings-"));
afterAll(() => rmSync(folder, { recursive: true }));

function settingsOf(content: string | Buffer, inherited: Record<string, string> = {}, isMember = false) {
  writeFileSync(join(folder, "microcephd"), content);
  return parseSettings(["--settings", join(folder, "microcephd")], inherited, () => isMember);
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

const mistakes: [line: string, message: string][] = [
  ["MICROCEPH_WINDOW=close", 'not "close"; did you mean closed?'],
  ["MICROCEPH_WINDOW=“shut”", "has typographic quotes"],
  ["MICROCEPH_ADMISION=approve", "MICROCEPH_ADMISION is not a setting; did you mean MICROCEPH_ADMISSION?"],
  ["MICROCEPH_ADMISSION=aprove", "did you mean approve?"],
  ["microceph_window=shut", "did you mean MICROCEPH_WINDOW?"],
  ["WINDOW=shut", "did you mean MICROCEPH_WINDOW?"],
  ["MICROCEPH_INTERFACE=eth1", "the settings are MICROCEPH_ADMISSION,"],
  ["MICROCEPH_WINDOW: shut", "is not of the form NAME=VALUE"],
  ['MICROCEPH_OPTIONS="--expect 4" --window-shut', '"--window-shut" is not of the form'],
  ["MICROCEPH_OPTIONS=“--window-shut”", "has typographic quotes"],
  ['MICROCEPH_OPTIONS="--interface “eth1”"', "has typographic quotes"],
  ['MICROCEPH_OPTIONS="--windows-shut"', "did you mean --window-shut?"],
];

it.for(mistakes)("a fresh node refuses to start with %s", ([line, message]) => {
  expect(() => settingsOf(line)).toThrow(message);
});

it.for(mistakes)("a member starts with strict settings and a warning despite %s", ([line, message]) => {
  expect(settingsOf(line, {}, true)).toMatchObject({
    windowShut: true,
    admission: "approve",
    mistakes: [expect.stringContaining(message)],
  });
});

it("a member keeps the options beside a wrong one, and is looked for in the state directory that they name", () => {
  const path = join(folder, "microcephd");
  writeFileSync(
    path,
    'MICROCEPH_OPTIONS="--mesh-port 9000 --expect x --state-dir=/srv/m stray --name attic"',
  );
  expect(parseSettings(["--settings", path], {}, (stateDir) => stateDir === "/srv/m")).toMatchObject({
    meshPort: 9000,
    name: "attic",
    mistakes: [expect.stringContaining("--expect x"), expect.stringContaining("stray")],
  });
});

it("allows the variables of other programs, and refuses a misspelt one of ours in the environment", () => {
  const inherited = { MICROCEPH_LAB_ROOT: "/srv/lab", WINDOW: "2" };
  expect(settingsOf("https_proxy=http://proxy.example\nTZ=UTC", inherited)).toEqual(parseSettings([], {}));
  expect(() => parseSettings([], { MICROCEPH_WINDOWS: "shut" })).toThrow("did you mean MICROCEPH_WINDOW?");
});

it("names the encoding of a file in UTF-16 without a byte-order mark", () => {
  expect(() => settingsOf(Buffer.from(shown, "utf16le"))).toThrow("without a byte-order mark");
});
