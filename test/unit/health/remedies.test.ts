import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { type Command, CommanderError } from "commander";
import { expect, it } from "vitest";
import { buildProgram } from "#cli/program.ts";
import { commandOf, type Remedy, type RemedyKind, remedies } from "#health/remedies.ts";
import { TestIo } from "../cli/run-in-process.ts";

/** One value for every argument that some remedy takes. */
const args = {
  call: "ls",
  calls: ["health detail"],
  disk: "0123456789ab",
  encrypt: true,
  fs: "files",
  groups: ["2.1", "2.2"],
  handles: ["n1", "n2"],
  id: "1f0c",
  needsKey: true,
  keepDisks: true,
  keyFile: "/root/key.gpg",
  kind: "linux",
  location: "/mnt/usb",
  member: { id: "12D3KooW", name: "n2" },
  missing: [4],
  name: "phone",
  keep: "7d",
  network: "192.0.2.0/24",
  node: "n2",
  osd: 3,
  folder: "-old",
  job: "1f0c",
  osds: [3, 4],
  path: "/dev/sdb",
  reboot: "if-needed",
  schedule: "5m",
  serial: "WCC7K1233",
  from: "usb",
  group: "2.1f",
  service: "rgw",
  site: "west",
  size: 3,
  snapshot: "monday",
  subject: "mon",
  systemUpdates: true,
  url: "/mnt/usb",
  words: ["share", "list"],
  yes: true,
  zone: "attic",
};
/** The arguments that the CLI restricts. */
const restricted: Partial<Record<RemedyKind, object>> = {
  acceptHostKey: { key: "SHA256:abc" },
  enableDaemon: { name: "mds" },
  fixVirtualIp: { address: "192.0.2.140" },
  serviceHelp: { name: "nfs" },
  setDiskClass: { name: "ssd" },
  setEncryption: { name: "strict" },
};
const placeholders: Readonly<Record<string, string>> = { OSD: "3", N: "2" };

const commands = (Object.keys(remedies) as RemedyKind[]).map((kind) => ({
  kind,
  command: commandOf({ kind, args: { ...args, ...restricted[kind] } } as Remedy),
}));
const ours = commands
  .flatMap(({ kind, command }) => command.split(" && ").map((part) => ({ kind, command: part })))
  .filter(({ command }) => command.startsWith("microceph "));

const program = await buildProgram(new TestIo());
let reached = "";
(function idle(command: Command, path: string): void {
  if (command.commands.length === 0) {
    command.action(() => {
      reached = path.trim();
    });
  }
  for (const one of command.commands) idle(one, `${path} ${one.name()}`);
})(program, "");

/** The path of the command that the CLI would run. Throws if the CLI refuses the line. */
function parse(line: string): string {
  const words = line.split(" ").map((word) => placeholders[word] ?? word);
  try {
    program.parse(words.slice(1), { from: "user" });
    return reached;
  } catch (error) {
    if (error instanceof CommanderError && error.code === "commander.helpDisplayed") return "help";
    throw error;
  }
}

it.each(ours)(
  "$kind is a command that the CLI parses, and that does not repeat the advice",
  ({ command }) => {
    expect(command).not.toContain("undefined");
    expect(["status", "doctor", "plan"]).not.toContain(parse(command));
  },
);

it("gives every remedy a button, or a reason for lacking one", () => {
  const unexplained = Object.entries(remedies).filter(([, declared]) =>
    "noButton" in declared
      ? !/^[A-Z].+\.$/.test(declared.noButton)
      : !("button" in declared || "view" in declared),
  );
  expect(unexplained).toEqual([]);
});

const source = resolve(import.meta.dirname, "../../../src");
const sources = readdirSync(source, { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".ts"))
  .map((name) => ({ name, code: readFileSync(join(source, name), "utf8") }));

it("finds no command in a text except as a remedy", () => {
  const templates = sources.flatMap(({ name, code }) =>
    [...code.matchAll(/\bsay`.*/g)].map(([line]) => `${name}: ${line}`),
  );
  expect(templates.length).toBeGreaterThan(5);
  expect(templates.filter((line) => /\\`|\b(?:micro)?ceph [a-z]/.test(line))).toEqual([]);
});

it("names only commands and options that exist in the remedies that open a view", () => {
  const calls = sources.flatMap(({ code }) => [...code.matchAll(/"open", \{\s*words: \[(.*?)\]/gs)]);
  const wrong = calls.flatMap(([, list = ""]) => {
    const words = [...list.matchAll(/"(.*?)"/g)].map(([, word = ""]) => word);
    const named = words.reduce(
      (parent, word) => parent.commands.find((one) => one.name() === word) ?? parent,
      program,
    );
    const options = named
      .createHelp()
      .visibleOptions(named)
      .concat(program.options)
      .map(({ long }) => long);
    const exists =
      named.commands.length === 0 && words.every((word) => !word.startsWith("--") || options.includes(word));
    return exists ? [] : words.join(" ");
  });
  expect(calls.length).toBeGreaterThan(5);
  expect(wrong).toEqual([]);
});

it("quotes names for a shell, and uses the snap's own ceph", () => {
  expect(commandOf({ kind: "runBackup", args: { name: "a b; c" } })).toBe("microceph backup run 'a b; c'");
  expect(commandOf({ kind: "ceph", args: { calls: ["osd unset a", "osd unset b"] } }, "mesh")).toBe(
    "mesh.ceph osd unset a && mesh.ceph osd unset b",
  );
});
