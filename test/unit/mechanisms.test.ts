// Each job has one mechanism, which src/README.md names. These tests look for new copies.
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { findCatchAlls } from "#scripts/lint/catch-alls.ts";

const source = resolve(import.meta.dirname, "../../src");
const files = globSync("**/*.{ts,tsx}", { cwd: source }).map((path) => {
  const text = readFileSync(join(source, path), "utf8");
  return { path, text, code: text.replace(/^\s*(?:\/\/|\/?\*).*\n/gm, "") };
});

/** True if a timer is awaited within a loop. The formatter's indentation shows which blocks enclose a line. */
function sleepsInLoop(code: string): boolean {
  const sleep = /\bawait (?:(?:delay|sleep|pause)\(|new Promise\b.*setTimeout)/;
  const loops: number[] = [];
  return code.split("\n").some((line) => {
    const depth = line.search(/\S/);
    // A line that starts with a parenthesis ends the head of a loop, and not its body.
    if (depth < 0 || line[depth] === ")") return false;
    while ((loops.at(-1) ?? -1) >= depth) loops.pop();
    if (/^\s*(?:for|while|do)\b/.test(line)) loops.push(depth);
    return loops.length > 0 && sleep.test(line);
  });
}

const message = String.raw`(?:\b(?:message|reason|step|hint|error)\b|messageOf\(\w+\))`;
const searchesMessage = new RegExp(
  String.raw`${message}\??\.(?:includes|startsWith|endsWith|match)\(|\.(?:test|exec)\([^()\n]*${message}(?!\.(?:code|data))`,
);

interface Job {
  readonly job: string;
  readonly isDoneBy: (code: string) => boolean;
  /** The files that may do the job, each with its reason. */
  readonly allowed: Readonly<Record<string, string>>;
}

const mechanism = "the mechanism";
const protocol = "a protocol timer";
const backOff = "a back-off between attempts";
const foreignWords = "matches the words of another program or of a library";
const quotesLog = "passes lines on through `quoteLog`, for a field named `logLines`";
const extractsFacts = "extracts typed facts, and passes no line on";
const forAdministrators = "answers a route that viewers cannot call";

const jobs: readonly Job[] = [
  {
    job: "declares a success",
    isDoneBy: (code) => /[ (]changed\(["`r]|kind: "changed"/.test(code),
    allowed: {
      "api/contract/outcome.ts": mechanism,
      "features/outcomes.ts": mechanism,
      "features/admin/accounts/activity.ts":
        "records a reply in which `features/outcomes.ts` finds no shortfall",
      "features/admin/page-server/page-host.ts":
        "records the password change of a share's user, who has no session",
      "web/account/own-account.tsx": "uses the routes of the session, which either succeed or throw",
      "web/views/checks.tsx": "saves a file in the browser",
    },
  },
  {
    job: "sets an interval",
    isDoneBy: (code) => /\bsetInterval\b/.test(code),
    allowed: {
      "process/periodic-task.ts": mechanism,
      "cli/main.ts": "implements the clock that is injected into commands",
      "mesh/host/links.ts": protocol,
      "state/journal/journal-sync.ts": protocol,
    },
  },
  {
    job: "sleeps in a loop",
    isDoneBy: sleepsInLoop,
    allowed: {
      "process/wait-until.ts": mechanism,
      "api/client.ts": backOff,
      "ceph/disks/inventory.ts": "makes a fixed number of attempts",
      "ceph/runner/process-runner.ts": "escalates signals, with a growing pause",
      "control/ceph-node.ts": backOff,
      "control/services/cephfs-sessions.ts": "races a command, and pauses before its first check",
      "control/services/manager-mounts.ts": "repeats evictions for a fixed time after a boot",
      "control/services/still-desired.ts":
        "races other work, and must win at once if that work is not desired",
      "discovery/wsd/wsd-responder.ts": protocol,
      "features/access/nfs/grace.ts": backOff,
      "features/access/ingress/tickles.ts": "makes a fixed number of attempts",
      "features/access/ingress/reconcilers.ts": "is one long run of a reconciler",
      "features/cluster/shutdown/member-shutdown.ts": "reads its deadline from the injected clock",
      "features/lifecycle/releases/package-server.ts": "limits the rate of a download",
      "features/protection/replication/replicated-site.ts": backOff,
      "features/storage/snapshots/restoring/restore-files.ts":
        "pauses between the end of an update and the next one",
      "features/storage/capacity/capacity-watch.ts": "lets changes settle before it reads them",
      "features/storage/disks/removing/removal-executors.ts":
        "starts its deadline only after a first check of any length",
      "process/give-memory-back.ts": "pauses between two collections",
      "state/etcd/etcd-client.ts": backOff,
      "state/etcd/voters.ts": backOff,
      "state/journal/journal-feed.ts": protocol,
      "web/api.ts": "reconnects in the browser",
    },
  },
  {
    job: "retries after a lost reply or leader",
    isDoneBy: (code) =>
      /\bretryWhile\(/.test(code) && /\bis(?:Unanswered|AnswerLost)\b|"NO_QUORUM"/.test(code),
    allowed: { "process/until-answered.ts": mechanism },
  },
  {
    job: "computes the week of a time",
    isDoneBy: (code) => /\+ 3\) \/ 7\b/.test(code),
    allowed: { "features/storage/snapshots/scheduling/periods.ts": mechanism },
  },
  {
    job: "parses the units of a duration",
    isDoneBy: (code) => /\[[smhdw]{3,}\]/.test(code),
    allowed: {
      "ids/duration.ts": mechanism,
      "features/protection/replication/contract.ts": "validates a schedule in Ceph's own format",
    },
  },
  {
    job: "formats a duration",
    isDoneBy: (code) => /counted\(Math\.ceil.*"(?:second|minute|hour)"\)|\} min`/.test(code),
    allowed: { "ids/duration.ts": mechanism },
  },
  {
    job: "parses the units of a size",
    isDoneBy: (code) => /\[kmgt|\bgib:/i.test(code),
    allowed: {
      "ids/byte-size.ts": mechanism,
      "features/cluster/config/ceph-config.ts": "recognises a size that Ceph accepts as it is",
      "web/model/words.ts": "requires a unit before it calls the parser",
    },
  },
  {
    job: "creates a temporary directory",
    isDoneBy: (code) => /\bmkdtemp/.test(code),
    allowed: {
      "files/temporary-file.ts": mechanism,
      "features/protection/backup/restic/repository.ts":
        "names its directories by process, to find those of a crash",
    },
  },
  {
    job: "starts a Python module",
    isDoneBy: (code) => /\bpython3\b|MICROCEPH_PYTHON_MODULE|run[-_]task\.(?:sh|py)/.test(code),
    allowed: {
      "python/task.ts": mechanism,
      "ceph/command/smbd-command.ts": "supervisors have stored this command",
    },
  },
  {
    job: "spells out the path of a request",
    isDoneBy: (code) => !/\bRoutes</.test(code) && /["`]\/1\.0\/|\broutes(?:\.\w+|\[.*\])\.path\b/.test(code),
    allowed: {
      "api/application.ts": "serves the paths that have no route, and follows a forwarded job",
      "api/client.ts": "reads the events and the metrics, which have no route",
      "api/connections.ts": "recognises the event stream",
      "api/envelopes.ts": "names the path of a job in a reply",
      "api/microceph-fields.ts": "recognises the requests that it translates",
      "api/microceph-filters.ts": "recognises the lists that it narrows",
      "features/admin/page-server/call-check.ts": "checks which fields are path parameters",
    },
  },
  {
    job: "reads a log",
    isDoneBy: (code) => /(?:\b(?:readTail|recentLog)|\.tail)\(|end-of-file\.ts"|"journalctl"/.test(code),
    allowed: {
      "files/tail.ts": mechanism,
      "node/recent-log.ts": mechanism,
      "ceph/daemons/last-error.ts": quotesLog,
      "state/etcd/etcd-process.ts": quotesLog,
      "ceph/daemons/osd/osd-notice.ts": extractsFacts,
      "features/access/nfs/ganesha-log.ts": extractsFacts,
      "features/access/smb/samba.ts": extractsFacts,
      "features/monitoring/incidents/devices/device-watch.ts": extractsFacts,
      "node/member/cluster-runtime.ts": extractsFacts,
      "features/cluster/jobs/job-log.ts": forAdministrators,
      "features/monitoring/doctor/node-logs.ts": forAdministrators,
    },
  },
  {
    job: "searches the text of a message",
    isDoneBy: (code) => searchesMessage.test(code),
    allowed: {
      "health/stored-sentences.ts": "reads the sentences that were stored, and that 0.4.0 matches too",
      "features/protection/backup/saving/save-bucket.ts": "gets only the text of a task's error from restic",
      "features/outcomes.ts": "avoids repeating a disk's path",
      "cli/failure.ts": "avoids repeating an ID, and separates the output that an error's data quotes",
      "ceph/command/cephfs-mount.ts":
        "reads the last line of the mount script, which has only one exit code of its own",
      "ceph/command/confirmed.ts": foreignWords,
      "ceph/command/key-health.ts": foreignWords,
      "ceph/daemons/disk-full.ts": foreignWords,
      "ceph/daemons/osd/osd-make.ts": foreignWords,
      "features/access/nfs/export-directory.ts": foreignWords,
      "features/access/s3/s3-users.ts": foreignWords,
      "features/lifecycle/share-import/import-task.ts": foreignWords,
      "features/monitoring/bench/measure-client.ts": foreignWords,
      "features/monitoring/incidents/ceph-evidence.ts": foreignWords,
      "features/monitoring/incidents/rules/daemons.ts": foreignWords,
      "features/protection/backup/disks/disk-mounts.ts": foreignWords,
      "features/protection/backup/restic/restic-errors.ts": foreignWords,
      "features/protection/backup/sources/image-sources.ts": foreignWords,
      "features/protection/replication/file-replication.ts": foreignWords,
      "features/protection/replication/site-rbd.ts": foreignWords,
      "features/storage/capacity/holds/records.ts": foreignWords,
      "health/osd-faults.ts": foreignWords,
      "node/settings.ts": foreignWords,
      "state/etcd/gateway-errors.ts": foreignWords,
      "state/etcd/voters.ts": foreignWords,
    },
  },
  {
    job: "loads the YAML library",
    isDoneBy: (code) => /(?:from |import\()"yaml"/.test(code),
    allowed: { "cli/render/yaml.ts": mechanism },
  },
];

describe("one mechanism for each job", () => {
  it.each(jobs)("only a listed file $job", ({ isDoneBy, allowed }) => {
    const found = files.filter(({ code }) => isDoneBy(code)).map(({ path }) => path);
    expect(found.sort()).toEqual(Object.keys(allowed).sort());
  });
});

describe("an error is not an empty answer", () => {
  it("only one function calls the readdir of Ceph's Python binding, which hides errors", () => {
    const found = globSync("**/*.py", { cwd: source }).flatMap((path) =>
      [...readFileSync(join(source, path), "utf8").matchAll(/\.readdir\(/g)].map(() => path),
    );
    expect(found).toEqual(["python/microceph_tasks/shares/files.py"]);
  });

  it("no new handler turns every error into a constant", () => {
    const list = readFileSync(join(source, "../scripts/lint/catch-alls-exempt.txt"), "utf8");
    const exempt = new Map(
      [...list.matchAll(/^(\S+) (\d+)$/gm)].map(([, path, count]) => [path, Number(count)]),
    );
    const found = files.flatMap(({ path, text }) => {
      const [lines, allowed] = [findCatchAlls(text), exempt.get(path) ?? 0];
      return lines.length > allowed ? [`src/${path}:${lines.join(",")} (${allowed} allowed)`] : [];
    });
    const remedy =
      "Use ifPresent, tolerate or askMembers, or explain the handler with `// Any error: REASON`";
    expect(found, remedy).toEqual([]);
  });

  it.each<[string, number[]]>([
    ["first();\nlist().catch(() => []);", [2]],
    ["list().catch(\n  (_error): string[] => [],\n);", [1]],
    ["read().then(parse, () => null);", [1]],
    ["read().then(\n  () => {\n    use();\n  },\n  () => false,\n);", [1]],
    ["try {\n} catch {\n  // Gone.\n  signal.throwIfAborted();\n  return {};\n}", [2]],
    ["try {\n} catch {}", [2]],
    ["read().then(\n  () => true,\n  tolerate(code),\n);", []],
    ["read().catch((error) => {\n  if (isBad(error)) throw error;\n  return [];\n});", []],
    ["// Any error: the caller shows null as unknown.\nread().catch(() => null);", []],
  ])("in %j, reports the lines %j", (code, lines) => {
    expect(findCatchAlls(code)).toEqual(lines);
  });
});
