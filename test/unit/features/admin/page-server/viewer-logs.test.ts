import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { lastLoggedError } from "#ceph/daemons/last-error.ts";
import { paintFor } from "#cli/render/paint.ts";
import { checkCall } from "#features/admin/page-server/call-check.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import { probeConditions } from "#features/cluster/services/probes.ts";
import { readProgress } from "#features/lifecycle/host-updates/task-files.ts";
import { reportOf, rolloutsOf } from "#features/lifecycle/rollouts/progress.ts";
import { statusText } from "#features/lifecycle/rollouts/status-text.ts";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { incidentLines } from "#features/monitoring/incidents/incident-lines.ts";
import { incidentBody } from "#features/monitoring/incidents/incident-text.ts";
import { quoteLog, withoutLogQuotes } from "#health/log-quote.ts";
import { publishedFault } from "#health/osd-faults.ts";
import { conditionReport } from "#health/report.ts";
import { publishedReason } from "#node/member/facts/daemon-facts.ts";
import { unusableEtcd } from "#state/etcd/etcd-process.ts";
import { install, raised, rollout, turn } from "../../lifecycle/rollouts/stopped-update.ts";
import {
  type Change,
  factsAfter,
  monitorsSilent,
  osdDown,
  ref,
  set,
} from "../../monitoring/incidents/scenario.ts";

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "viewer-logs-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

/** The reply has the line only in `logLines`: no sentence has it, so no wording or mark decides who sees it. */
function expectOnlyInField(reply: unknown): void {
  const json = JSON.stringify(reply);
  expect(json).toContain("diary");
  const unmarked = JSON.parse(json.replace(/[‹›]/g, ""));
  expect(JSON.stringify(forViewer("status", unmarked))).not.toContain("diary");
  // A member of 0.4.0 passes on the field, and hides what is marked.
  expect(
    JSON.stringify(reply, (_, value) => (typeof value === "string" ? withoutLogQuotes(value) : value)),
  ).not.toContain("diary");
}

const line = quoteLog("bad crc in /a›diary.txt");
const exit = (kind: string) => ({ member: ref("n2"), kind, error: null, logLines: [line] });
const probes = probeConditions([], [{ ...ref("n2"), presence: "alive" }], {
  [ref("n2").id]: { notAnswering: [{ service: "dashboard", problem: "hangs", lastError: line }] },
} as never);
const exitedOsd = { fault: "other", ...publishedReason("ended with status 1", [line]) };
const rolledBack = [rollout(), turn(install, { outcome: "rolled-back", logLines: [line] })];

it.each<[string, string, Change]>([
  ["an OSD that has exited", "DISK_FAILED", osdDown(2, { process: "waiting", ...publishedFault(exitedOsd) })],
  ["a manager that keeps exiting", "SERVICE_DOWN", set({ exits: [exit("mgr")] })],
  ["silent monitors", "MONITORS_SILENT", (facts) => monitorsSilent({ ...facts, exits: [exit("mon")] })],
  ["a service that does not answer", "SERVICE_DOWN", set({ conditions: probes })],
  ["an update that has stopped", "ROLLOUT_STOPPED", set({ conditions: raised(rolledBack) })],
])("shows the log of %s to administrators, but neither to viewers nor in alerts", (_, code, change) => {
  const facts = factsAfter(change);
  const incidents = deriveIncidents(facts);
  expect(incidents[0]).toMatchObject({ code, logLines: [line] });
  expectOnlyInField({
    incidents,
    conditions: facts.conditions.map((one) => conditionReport(one, undefined)),
  });
  expect(incidentLines(incidents, paintFor(false, {}))).toContain(`Log: ${line}`);
  expect(incidents.map(incidentBody).join()).not.toContain("diary");
});

it("keeps the line in an OSD's published reason, from which 0.4.0 recognises a failed disk", () => {
  expect(exitedOsd.reason).toBe(`ended with status 1; ${line}`);
  const ofRelease = publishedFault({ ...exitedOsd, separated: undefined });
  const incidents = deriveIncidents(factsAfter(osdDown(2, { process: "waiting", ...ofRelease })));
  expect(incidents[0]?.code).toBe("DISK_FAILED");
  expect(JSON.stringify(forViewer("incidents", incidents))).not.toContain("diary");
});

it("hides the log of a failed installation, however the script words its error", async () => {
  const directory = await temporaryDirectory();
  const lines = [
    "id=i",
    "phase=rolled-back",
    "error=it crashed. See here:",
    "log=cannot open /ü›diary.txt",
    "log=password=Hunter2",
  ];
  await writeFile(join(directory, "progress"), `${lines.join("\n")}\n`);
  const progress = await readProgress(directory, "i");
  expect(progress.logLines).toEqual(["‹cannot open /  diary.txt›", "‹password=(hidden)›"]);
  expectOnlyInField(progress);
});

it("reports the log of a stopped update in a field, which the terminal prints", () => {
  const [report = expect.fail()] = rolloutsOf(rolledBack).map((one) => reportOf(one, ""));
  expectOnlyInField(report);
  expect(statusText({ rollout: report })).toContain(`Log: ${line}`);
});

it("reports etcd's fatal lines in a field", () => {
  const { message, data } = unusableEtcd("data-lost", [line]);
  expectOnlyInField({ message, data });
});

it("hides the secrets in a daemon's last error from everybody", async () => {
  const paths = cephPaths(await temporaryDirectory());
  await mkdir(join(paths.supervisors, "mds.n1"), { recursive: true });
  const logged = "2026-03-01T12:00:00.000+0000 7f00 -1 cannot open /a›diary.txt with password=Hunter2";
  await writeFile(join(paths.supervisors, "mds.n1", "log"), `${logged}\n`);
  expect(await lastLoggedError({ paths }, "mds.n1")).toBe(
    "‹cannot open /a diary.txt with password=(hidden)›",
  );
});

it.each([
  [`Its last error: ${line}.`, "Its last error: (a line of the log, which administrators can see)."],
  [`${line.slice(0, -3)} → restart it`, "(a line of the log, which administrators can see)→ restart it"],
  [
    "it did not keep working. Its log ends with:\ncannot open diary.txt\nexit 1",
    "it did not keep working. Administrators can see the end of its log.",
  ],
  [
    'n1 has stopped voting: data-lost: {"level":"fatal"}',
    "n1 has stopped voting: data-lost. Administrators can see the end of etcd's log.",
  ],
])("hides the log in a stored text, or one from 0.4.0: %s", (error, shown) => {
  expect(forViewer("hostState", { task: { error } })).toEqual({ task: { error: shown } });
});

it.each([
  ...[
    "shareSessions",
    "jobLog",
    "problemReport",
    "findFiles",
    "findSmbChanges",
    "snapshotFiles",
    "backupFiles",
    "failedImport",
  ],
  ...["nodeLogs", "events", "smbOpenFiles"],
])("refuses %s to a viewer", (name) => {
  expect(() => checkCall({ name, input: {} }, "viewer")).toThrow(
    expect.objectContaining({ code: "PERMISSION_DENIED" }),
  );
});
