import { expect, it } from "vitest";
import type { ImportPlan } from "#features/lifecycle/share-import/contract.ts";
import { parseLocation } from "#features/lifecycle/share-import/location.ts";
import { addressOf } from "#features/lifecycle/share-import/sources.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph, TestIo } from "../../../cli/run-in-process.ts";

const none = { files: 0, bytes: 0 };
const plan: ImportPlan = {
  ...{ new: { files: 1, bytes: 1 }, changed: none, unchanged: none, unknown: none },
  ...{ folders: 0, renamed: 0, skipped: 0, missing: 0, examples: [] },
  earlier: [{ id: "5eed.1", origin: "from smb://nas on 2026-01-02", files: 9, equal: 8 }],
  vanished: { count: 1, examples: ["usb"] },
};

/** Returns the output, and the request that has started the copy. */
async function run(line: string, answers: string[]): Promise<{ stdout: string; copy: unknown }> {
  await using api = await runServer();
  let copy: unknown;
  const at = "2026-01-02T00:00:00.000Z";
  const job = { id: "1", kind: "share.import", state: "success", progress: 100, step: "done", error: null };
  Object.assign(api.operations, {
    failedImport: () => ({ from: "smb://bob@nas:445/old/a", folder: "", to: "b", checksum: true }),
    importShare: (request: { consent: boolean }) => {
      if (request.consent) copy = request;
      return { ...job, result: { plan, outcome: null }, createdAt: at, updatedAt: at };
    },
  });
  const io = Object.assign(new TestIo(), { answers, isInteractive: true });
  return { stdout: (await microceph(api.stateDir, line, io)).stdout, copy };
}

it("asks which import it continues, and whether a disk is missing", async () => {
  const { stdout, copy } = await run("share import photos /old", ["2", "2", "y"]);
  expect(stdout).toContain("2. Yes, the import from smb://nas on 2026-01-02: 8 of 9 files");
  expect(copy).toMatchObject({ continues: "5eed.1", keep_folders: true });
});

it("starts nothing without an answer", async () => {
  expect((await run("share import photos /old", ["", "1", "y"])).copy).toBeUndefined();
});

it("asks a script nothing", async () => {
  const { copy } = await run("share import photos /old --yes", ["2", "2"]);
  expect(copy).toEqual({ name: "photos", from: "/old", folder: "", to: "", consent: true });
});

it.each([
  ["--quick", false],
  ["--checksum", true],
])("passes %s on", async (option, checksum) => {
  expect((await run(`share import photos /old --yes ${option}`, [])).copy).toMatchObject({ checksum });
});

it("continues the failed import if no source is named", async () => {
  const { copy } = await run("share import photos --yes", ["secret"]);
  expect(copy).toMatchObject({
    from: "smb://bob@nas:445/old/a",
    to: "b",
    checksum: true,
    password: "secret",
  });
});

it("names the option for the password if none is entered", async () => {
  await using api = await runServer();
  Object.assign(api.operations, {
    failedImport: () => ({ from: "smb://bob@nas/old", folder: "", to: "", checksum: false }),
  });
  const { stderr } = await microceph(api.stateDir, "share import photos --yes", new TestIo());
  expect(stderr).toContain("--password-file FILE");
});

it.each([
  ["smb", "HOME\\bob", "old", { user: "HOME\\bob", names: ["old", "50% a"], isInHome: false }],
  ["smb", "guest", "old", { user: null, names: ["old", "50% a"] }],
  ["ssh", "bob", "/", { names: ["50% a"], isInHome: false }],
  ["ssh", "bob", "", { names: ["50% a"], isInHome: true }],
] as const)("names a source again: %s, %s, %s", async (kind, user, root, expected) => {
  const address = await addressOf({ kind, host: "2001:db8::1", port: 2222, user, root, folder: ["50% a"] });
  expect(parseLocation(address)).toMatchObject({ kind, host: "2001:db8::1", port: 2222, ...expected });
});
