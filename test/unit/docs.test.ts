import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { type Command, CommanderError } from "commander";
import { describe, expect, it } from "vitest";
import { buildProgram } from "#cli/program.ts";
import { labArguments } from "#scripts/lab/lab-arguments.ts";
import { shownLines } from "#test/lab/support/manual.ts";
import { parseCommand } from "#test/sim/command/options.ts";
import { TestIo } from "./cli/run-in-process.ts";

const root = resolve(import.meta.dirname, "../..");
const rooms = ["docs", "packaging", "scripts", "snap", "src", "test"];

function files(pattern: RegExp): string[] {
  const top = readdirSync(root).filter((name) => pattern.test(name));
  const below = rooms.flatMap((room) =>
    readdirSync(join(root, room), { recursive: true, encoding: "utf8" })
      .filter((name) => pattern.test(name))
      .map((name) => join(room, name)),
  );
  return [...top, ...below];
}

function read(page: string): string {
  return readFileSync(join(root, page), "utf8");
}

const fence = /^ *```\w*\n([\s\S]*?)^ *```$/gm;

/** The anchors that GitHub gives a page's headings. */
function anchors(page: string): Set<string> {
  const headings = read(page)
    .replace(fence, "")
    .matchAll(/^#+ (.+)$/gm);
  return new Set(
    [...headings].map(([, text = ""]) =>
      text
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\s_-]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

function brokenLinks(page: string): string[] {
  const links = read(page)
    .replace(fence, "")
    .matchAll(/\]\((?!https?:|mailto:)([^)\s]+)\)/g);
  return [...links].flatMap(([, link = ""]) => {
    const [path = "", anchor] = link.split("#");
    const target = path === "" ? page : relative(root, resolve(root, dirname(page), path));
    if (!existsSync(join(root, target))) return [link];
    return anchor === undefined || anchors(target).has(anchor) ? [] : [link];
  });
}

/** The command lines of a page that begin so, in blocks and in the text, split as a shell does. */
function commands(page: string, beginning: string): string[][] {
  const text = read(page);
  const blocks = [...text.matchAll(fence)]
    .flatMap(([, block = ""]) => block.replaceAll("\\\n", " ").split("\n"))
    .map((line) => line.replace(/^\s*(\w+\$ )?/, ""));
  const inline = [...text.replace(fence, "").matchAll(/`([^`\n]+)`/g)].map(([, code = ""]) => code);
  return [...blocks, ...inline]
    .filter((line) => line.startsWith(beginning) && !line.includes("…"))
    .map((line) => line.slice(beginning.length).replace(/(^|\s)#.*$/, ""))
    .map((line) =>
      [...line.matchAll(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g)].map(([word]) =>
        word.replace(/^(["'])(.*)\1$/, "$2"),
      ),
    );
}

function idle(command: Command): void {
  if (command.commands.length === 0) command.action(() => undefined);
  for (const one of command.commands) idle(one);
}

/** Commander resets the program before each parse, so one program serves for all commands of the manual. */
const program = await buildProgram(new TestIo());
idle(program);

/** Has the command line read a command, without running it. */
function readCommand(args: readonly string[]): void {
  try {
    program.parse(args, { from: "user" });
  } catch (error) {
    // --version and --help end so.
    if (!(error instanceof CommanderError && error.exitCode === 0)) throw error;
  }
}

describe("the manual", () => {
  const pages = files(/\.md$/);

  it("links to pages and headings that exist", () => {
    expect(pages.flatMap((page) => brokenLinks(page).map((link) => `${page}: ${link}`))).toEqual([]);
  });

  it("lists every page in its index", () => {
    const index = read("docs/README.md");
    const unlisted = pages
      .filter((page) => page.startsWith("docs/") && page !== "docs/README.md")
      .filter((page) => !index.includes(`](${relative("docs", page)})`));
    expect(unlisted).toEqual([]);
  });

  it("names only views and buttons that the web page has", () => {
    const source = [
      ...files(/\.tsx?$/).filter((file) => file.startsWith("src/web/")),
      "src/health/remedies.ts",
    ]
      .map(read)
      .join("\n");
    const labelsOfWindows = ["Network", "Properties", "Previous Versions"];
    const labels = pages
      .filter((page) => page.startsWith("docs/guide/"))
      .flatMap((page) => [...read(page).matchAll(/\b(?:choose|tick|open|under) \*\*(.+?)\*\*/gi)])
      .flatMap(([, path = ""]) => path.split(" > "))
      .filter((label) => !labelsOfWindows.includes(label));
    expect(labels.length).toBeGreaterThan(0);
    // A label in a template literal continues with a name or an ID.
    const isShown = (label: string): boolean =>
      source.includes(`"${label}"`) || source.includes(`\`${label} $`);
    expect(labels.filter((label) => !isShown(label))).toEqual([]);
  });

  // The tests that type the manual take hours, and adapt single lines by using the line's text as a key.
  it("still shows every line that a test adapts", () => {
    const shown = new Set(
      pages
        .filter((page) => page.startsWith("docs/"))
        .flatMap((page) => shownLines(relative("docs", page)).map(({ text }) => text)),
    );
    const adapted = files(/\.ts$/)
      .filter((file) => file.startsWith("test/") && /from "[#./\w]*\/manual\.ts"/.test(read(file)))
      .flatMap((file) =>
        [...read(file).matchAll(/(?:^|\{) *(["'])([a-z][\w-]* (?:(?!\1).)+)\1:/gm)].map(
          ([, , line = ""]) => ({
            file,
            line,
          }),
        ),
      );
    expect(adapted.length).toBeGreaterThan(0);
    expect(adapted.filter(({ line }) => !shown.has(line))).toEqual([]);
  });

  it("is where code and scripts say that it is", () => {
    const named = files(/\.(ts|sh|ya?ml|apparmor|service)$/).flatMap((file) =>
      [...read(file).matchAll(/(?<![\w/.-])(docs\/[\w/-]+\.(?:md|svg))(?:#([\w-]+))?/g)].map(
        ([, path = "", anchor]) => ({ file, path, anchor }),
      ),
    );
    expect(named.length).toBeGreaterThan(0);
    expect(named.filter(({ path }) => !existsSync(join(root, path)))).toEqual([]);
    expect(named.filter(({ path, anchor }) => anchor !== undefined && !anchors(path).has(anchor))).toEqual(
      [],
    );
  });

  // Released programs keep printing these references, whatever today's source says.
  it.each([
    ["docs/upgrade.md", "go-back-to-an-earlier-version", "To install an earlier version, follow the steps"],
    [
      "docs/backup.md",
      "repair-a-repository",
      "repair the repository as the manual's page on backups describes",
    ],
    ["docs/recover.md", "if-the-repair-fails", "replace it from a backup as the manual describes"],
    ["docs/advanced/scripts.md", "commands-and-confirmations", "Commands and confirmations explains"],
    ["docs/design/packaging.md", "apparmor", "See docs/design/packaging.md"],
    ["docs/design/packaging.md", "updates-on-a-host", "Installs our package or the system's updates"],
  ])("keeps %s#%s for the released message '%s'", (page, anchor) => {
    expect(anchors(page)).toContain(anchor);
  });

  it.each([
    { beginning: "microceph ", parse: readCommand },
    { beginning: "npm run -s lab -- ", parse: labArguments },
    { beginning: "npm run sim -- ", parse: (args: readonly string[]) => parseCommand(args, () => 1) },
  ])("shows only lines with $beginning that are understood", async ({ beginning, parse }) => {
    const shown = pages
      .filter((page) => !page.startsWith("docs/reference/") || page.endsWith("/microceph.md"))
      .flatMap((page) => commands(page, beginning));
    expect(shown.length).toBeGreaterThan(0);
    for (const args of shown)
      await expect(
        Promise.try((): unknown => parse(args)).then(() => "read"),
        args.join(" "),
      ).resolves.toBe("read");
  });
});
