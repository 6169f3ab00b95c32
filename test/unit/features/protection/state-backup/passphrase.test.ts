import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph } from "../../../cli/run-in-process.ts";

const passphrase = "correct horse battery";
const wrong = new MicrocephError("BACKUP_REFUSED", "the passphrase is wrong", {
  data: { cause: "passphrase" },
});

it.for(["utf8", "utf16le"] as const)("seals with what a Windows file in %s says", async (encoding) => {
  await using api = await runServer();
  const [backup, file] = [vi.spyOn(api.operations, "backup"), join(api.stateDir, "passphrase")];
  writeFileSync(file, `\ufeff${passphrase}\r\n`, encoding);
  await microceph(api.stateDir, ["cluster", "backup", "/srv/one", "--passphrase-file", file]);
  expect(backup.mock.calls[0]?.[0]).toMatchObject({ passphrase });
});

it("opens a backup that was sealed with the byte-order mark", async () => {
  await using api = await runServer();
  const [restore, file] = [vi.spyOn(api.operations, "restore"), join(api.stateDir, "passphrase")];
  restore.mockRejectedValueOnce(wrong);
  writeFileSync(file, `\ufeff${passphrase}\r\n`);
  const { code } = await microceph(api.stateDir, [
    "cluster",
    "restore",
    "/srv/one",
    "--passphrase-file",
    file,
  ]);
  expect(restore.mock.calls.map(([input]) => input)).toMatchObject([
    { passphrase },
    { passphrase: `\ufeff${passphrase}` },
  ]);
  expect(code).toBe(0);
});

it("names a space at the end of the passphrase when it seals, and when the backup does not open", async () => {
  await using api = await runServer();
  const file = join(api.stateDir, "passphrase");
  writeFileSync(file, `${passphrase} \n`);
  const type = (verb: string) =>
    microceph(api.stateDir, ["cluster", verb, "/srv/one", "--passphrase-file", file]);
  const backup = vi.spyOn(api.operations, "backup");
  expect((await type("backup")).stderr).toContain("the passphrase ends with a space");
  expect(backup.mock.calls[0]?.[0]).toMatchObject({ passphrase: `${passphrase} ` });
  vi.spyOn(api.operations, "restore").mockRejectedValue(wrong);
  expect((await type("restore")).stderr).toContain("the passphrase ends with a space");
  writeFileSync(file, `${passphrase}\n`);
  expect((await type("backup")).stderr).toBe("");
});

it.for([
  ["the same file", "latin1"],
  ["the paper copy", "utf8"],
] as const)("opens a backup that was sealed from a file in Windows-1252 with %s", async ([, encoding]) => {
  await using api = await runServer();
  const [open, file] = [api.operations.restore.bind(api.operations), join(api.stateDir, "passphrase")];
  vi.spyOn(api.operations, "restore").mockImplementation((...args) => {
    if ((args as unknown as [{ passphrase: string }])[0].passphrase === "Gr\ufffd\ufffde aus K\ufffdln")
      return open(...args);
    throw wrong;
  });
  writeFileSync(file, "Grüße aus Köln\r\n", encoding);
  expect(
    await microceph(api.stateDir, ["cluster", "restore", "/srv/one", "--passphrase-file", file]),
  ).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("misread passphrase"),
  });
});

const long = "Grüße aus Köln".repeat(50);
it.for([
  ["little-endian", "Grüße aus Köln", Buffer.from("Grüße aus Köln\r\n", "utf16le")],
  ["big-endian", "Kočka a pes 2026", Buffer.from("Kočka a pes 2026", "utf16le").swap16()],
  ["long", long, Buffer.from(long, "utf16le")],
  ["tab-separated", "Grüße\taus Köln", Buffer.from("Grüße\taus Köln", "utf16le")],
] as const)("opens a backup that was sealed from %s UTF-16 without a mark", async ([, sealed, bytes]) => {
  await using api = await runServer();
  const [open, file] = [api.operations.restore.bind(api.operations), join(api.stateDir, "passphrase")];
  vi.spyOn(api.operations, "restore").mockImplementation((...args) => {
    if ((args as unknown as [{ passphrase: string }])[0].passphrase === sealed) return open(...args);
    throw wrong;
  });
  writeFileSync(file, bytes);
  const ended = await microceph(api.stateDir, ["cluster", "restore", "/srv/one", "--passphrase-file", file]);
  expect(ended).toMatchObject({ code: 0, stderr: "" });
});
