import { checkTraits } from "#health/ceph-checks.ts";
import { type Condition, defineCondition, type Subject } from "#health/condition.ts";
import type { WithLogLines } from "#health/log-quote.ts";
import { noticeWording, type OsdFault, publishedFault } from "#health/osd-faults.ts";
import { mention, osdName, run, say, type Text } from "#health/text.ts";
import { configuredDisks } from "#node/member/cluster-report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { pausedDrains } from "./removing/osd-removal.ts";

interface Disk {
  readonly osd: number;
  readonly location: string;
}

interface Trouble extends Disk, WithLogLines {
  readonly reason: string | undefined;
  readonly fault: OsdFault | null;
}

const subject = ({ osd }: Disk): Subject => ({ daemon: `osd.${osd}` });
const named = ({ osd, location }: Disk): Text => say`${osdName(osd)} on ${location}`;

function because({ osd, reason, fault }: Trouble): Text {
  return reason ? say`: ${noticeWording(fault, osd)?.problem ?? reason}` : say``;
}

const partlyEncrypted = defineCondition<Disk & { path: string; parts: readonly string[] }>({
  code: "OSD_PARTLY_ENCRYPTED",
  severity: "warning",
  subject,
  problem: (disk) =>
    say`${named(disk)} is encrypted, but its ${disk.parts.map((part) => part.toUpperCase()).join(" and ")} is not, so names of files and objects can be read from that device`,
  advice: ({ osd, path }) =>
    say`to create the {OSD|disk} again fully encrypted, ${run("recreateDisk", { osd, path })}`,
});

const failing = defineCondition<Trouble>({
  code: "OSD_FAILING",
  severity: "warning",
  healthCheck: "an OSD is failing",
  subject,
  problem: (trouble) => say`${named(trouble)}${because(trouble)}`,
  advice: ({ fault, osd }) => noticeWording(fault, osd)?.advice ?? say`check the disk and its cables`,
});

const down = defineCondition<Trouble>({
  ...checkTraits("OSD_DOWN"),
  severity: "warning",
  healthCheck: "an OSD is not running",
  subject,
  logLines: ({ logLines }) => logLines,
  problem: (trouble) => say`${named(trouble)} is not running${because(trouble)}`,
  advice: ({ fault, osd }) =>
    noticeWording(fault, osd)?.advice ??
    say`if it does not start by itself, correct the cause and ${run("restartDisk", { osd })}`,
});

const stopped = defineCondition<Trouble>({
  code: "OSD_STOPPED",
  severity: "info",
  subject,
  problem: (trouble) => say`${named(trouble)} is not running${because(trouble)}`,
});

const draining = defineCondition<Trouble>({
  code: "OSD_DRAINING",
  severity: "info",
  subject,
  problem: (trouble) => say`${named(trouble)} is draining${because(trouble)}`,
  advice: say`${mention("showJobs")} shows the progress`,
});

const drainPaused = defineCondition<Disk>({
  code: "OSD_DRAIN_PAUSED",
  severity: "warning",
  problem: (disk) =>
    say`The removal of ${named(disk)} is paused, because its data would nearly fill another {OSD|disk}`,
  advice: say`Add a disk or delete data, and the removal resumes. For details, ${run("showJobs")}`,
});

/** Of OSDs in these states there is nothing to say, or Ceph says it itself. */
const untold: readonly unknown[] = [undefined, "running", "starting", "down", "out", "unknown"];

/** OSDs that are draining, do not run, run with a fault, or are only partly encrypted. */
export function osdConditions({ cluster }: NodeContext): Condition[] {
  if (cluster === null) return [];
  const isPaused = (osd: number): boolean =>
    pausedDrains(cluster.journal.entries(), cluster.document.view().removals).has(osd);
  const disks = configuredDisks(cluster);
  const published = Object.values(cluster.document.view().nodes).flatMap(({ osds }) => osds);
  const exposed = disks.flatMap(({ osd, location, path, unencrypted }) => {
    if (unencrypted === undefined) return [];
    return partlyEncrypted.raise({ osd, location, path, parts: unencrypted });
  });
  const troubled = disks
    .filter(({ state, reason }) => !untold.includes(state) || (state === "running" && reason !== undefined))
    .map(({ osd, location, state, reason, logLines }): Condition => {
      const facts = published.find((one) => one.osd === osd && publishedFault(one).reason === reason);
      const trouble = {
        osd,
        location,
        reason,
        logLines,
        fault: facts === undefined ? null : publishedFault(facts).fault,
      };
      if (state === "running") return failing.raise(trouble);
      if (state === "removing") return (isPaused(osd) ? drainPaused : draining).raise(trouble);
      return (trouble.fault === "stopped" ? stopped : down).raise(trouble);
    });
  return [...troubled, ...exposed];
}
