import { expect, it } from "vitest";
import { excerpts } from "#features/cluster/jobs/job-log.ts";
import { withoutSecrets } from "#process/redact.ts";

const start = Date.parse("2026-03-01T12:00:00Z");
const at = (seconds: number): string => new Date(start + seconds * 1000).toISOString();
const job = { id: "1", createdAt: at(0), updatedAt: at(60), error: { code: "INTERNAL", message: "failed" } };
const line = (seconds: number, level: number, msg: string, fields: object = {}): string =>
  JSON.stringify({ level, time: start + seconds * 1000, node: "n1", ...fields, msg });
const daemonLog = (...lines: string[]) => [{ name: "microcephd", text: withoutSecrets(lines.join("\n")) }];
const textsOf = (logs: ReturnType<typeof excerpts>): string[] =>
  logs.flatMap(({ lines }) => lines.map(({ text }) => text));

it("takes the lines from the time of the job, and only the warnings of other members", () => {
  const logs = daemonLog(
    line(-1, 50, "before"),
    line(1, 20, "debug"),
    line(2, 30, "started"),
    "Started microcephd.service",
    line(59, 40, "no answer", { port: 445 }),
    line(70, 50, "after"),
  );
  expect(textsOf(excerpts(job, "n1", logs, true))).toEqual(["started", "no answer port=445"]);
  expect(textsOf(excerpts(job, "n2", logs, false))).toEqual(["no answer port=445"]);
});

it("keeps an early warning among many routine lines, and a line whose secret was hidden", () => {
  const routine = Array.from({ length: 50 }, (_, index) => line(2 + index, 30, "routine"));
  const logs = daemonLog(line(1, 40, "refused", { password: "Hunter2" }), ...routine);
  const texts = textsOf(excerpts(job, "n1", logs, true));
  expect(texts).toHaveLength(15);
  expect(texts[0]).toMatch(/\(hidden\).*refused/);
});

it("adds the logs of the daemon that the error points to, only from that daemon's host", () => {
  const update = {
    ...job,
    error: { code: "PROGRAM_FAILED", message: "Samba fails", data: { unit: "smb.n2" } },
  };
  const logsOf = (node: string) => [
    { name: "smb.log", text: `PANIC on ${node}\n` },
    { name: "ceph-mon.log", text: "unrelated\n" },
    { name: `output of smb.${node}`, text: "exited\n" },
  ];
  expect(textsOf(excerpts(update, "n2", logsOf("n2"), false))).toEqual(["PANIC on n2", "exited"]);
  expect(excerpts(update, "n1", logsOf("n1"), true)).toEqual([]);
});
