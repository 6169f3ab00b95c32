// The outcome of each change. The page, the history, the commands and the incidents of jobs all read it here. It is
// derived from the result, so that the results of an earlier version have an outcome too.
import type { DraftOf, ReplyOf, ResultOf } from "#api/contract/endpoint.ts";
import type { Job } from "#api/contract/jobs.ts";
import {
  changed,
  failed,
  type MaybeUnchanged,
  type Outcome,
  outcomeOfJobError,
  partial,
  unchanged,
} from "#api/contract/outcome.ts";
import type { PlacedReport } from "#api/contract/services.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { shortBuild } from "#version/build-text.ts";
import { undeletedText } from "./access/shares/undeleted-text.ts";
import { connectionsText } from "./access/users/connections-text.ts";
import type { PageChange } from "./admin/page-server/page-calls.ts";
import type { Endpoints } from "./routes.ts";
import { delaySentences, purgedSentences } from "./storage/snapshots/purge-text.ts";

/** The result of the job that a route starts, or else the route's reply. */
export type ChangeResult<Name extends PageChange> = Name extends "cancelJob"
  ? Job
  : Exclude<ReplyOf<Endpoints[Name]>, Job> | ResultOf<Endpoints[Name]>;

export type ChangeRequest<Name extends PageChange> = DraftOf<Endpoints[Name]>;
type Maybe = Outcome | false | undefined;

interface Rule<Name extends PageChange> {
  /** What is true after a success. If a repeated request succeeds too, this describes the state, and no event. */
  readonly says: (result: ChangeResult<Name>, request: ChangeRequest<Name>, node: string) => string;
  /** Returns the outcome if the result is not a plain success. `request` is undefined for a job that is read after its end. */
  readonly unless?: (result: ChangeResult<Name>, request?: ChangeRequest<Name>) => Maybe;
}

const notApplied = "The SMB gateway has not confirmed the change yet.";

/** Builds the rule for a change that counts as partly done until the SMB gateway has applied it. */
function onceApplied<Result extends MaybeUnchanged & { readonly applied: boolean }>(
  says: (result: Result) => string,
  saysIfSame = says,
) {
  const unless = (result: Result): Maybe => {
    const sentence = (result.unchanged ? saysIfSame : says)(result);
    if (result.applied) return result.unchanged && unchanged(sentence);
    return partial(`${sentence} ${notApplied}`);
  };
  return { says, unless };
}

function whereRunning({ waits_for: lack, nodes }: PlacedReport): Maybe {
  if (lack) return partial("The settings are saved, but the service cannot start until a disk works.");
  const late = nodes.filter(({ state }) => state !== "placed").map(({ node }) => node);
  return (
    late.length > 0 && partial(`The settings are saved, but are not in effect on ${late.join(", ")} yet.`)
  );
}

/** A request for several disks or channels succeeds, and reports an error for each one that has failed. */
function amongRows(code: string, noun: string, errors: readonly (string | null)[]): Maybe {
  const reasons = errors.filter(Boolean);
  if (reasons.length === 0) return undefined;
  const count = errors.length === 1 ? "" : `${reasons.length} of ${counted(errors.length, noun)} failed: `;
  const text = `${count}${reasons.join("; ")}`;
  return reasons.length === errors.length ? failed(code, text) : { ...partial(`${text}.`), code };
}

/** If all disks have failed with the same code, the outcome has that code, and therefore its exit code and remedy. */
function amongNewDisks({ report }: ChangeResult<"addDisks">): Maybe {
  const [code, ...others] = new Set(report.filter(({ error }) => error).map(({ cause }) => cause?.code));
  const shared = others.length === 0 ? code : undefined;
  const reasons = report.map(({ path = "", cause, error }) => {
    const reason = (shared && cause?.message) ?? error;
    // Most messages name the disk themselves.
    return reason === "" || reason.includes(path) ? reason : `${path}: ${reason}`;
  });
  return amongRows(shared ?? "PROGRAM_FAILED", "disk", reasons);
}

function withPending(
  sentence: string,
  { pending_on: away }: { readonly pending_on: readonly string[] },
): string {
  return away.length === 0
    ? sentence
    : `${sentence} The change reaches ${away.join(", ")} when contact is restored.`;
}

function addedTarget({ name, created, sftp }: ChangeResult<"addBackupTarget">): string {
  const place = sftp?.path ? ` at ${sftp.path}` : "";
  return created ? `Added ${name}${place}.` : `The target ${name} uses the existing repository${place}.`;
}

function unlessNoRollout({ rollout, build }: ChangeResult<"runUpdate">): Maybe {
  if (rollout !== null) return undefined;
  return unchanged(
    build ? `Every member that is online already runs ${shortBuild(build)}.` : "No host needs a reboot.",
  );
}

const rules: { readonly [Name in PageChange]: Rule<Name> } = {
  setReplicas: {
    says: ({ size }) => `The cluster now keeps ${size} copies. It makes the new copies in the background.`,
    // Any other request can also change the default for new pools. The history has only the page's requests.
    unless: ({ size, pools }, request = { pools: [], size, only_raise: true }) =>
      request.only_raise && pools.length === 0 && unchanged(`All data already has at least ${size} copies.`),
  },
  cancelJob: {
    says: ({ state }) =>
      state === "running" ? "The work stops at the next safe point." : "Dismissed the failure.",
    unless: (job) => {
      const { kind } = outcomeOfJob(job) ?? { kind: "failed" };
      return kind !== "failed" && unchanged("The work has already ended.");
    },
  },
  raiseFullRatio: {
    says: ({ until }) => `You can delete data until ${until.slice(0, 16).replace("T", " ")} UTC.`,
  },
  restoreFullRatio: {
    says: () => "Restored the reserve.",
    unless: (result) => !result.changed && unchanged("The reserve is not in use."),
  },
  repairCopies: {
    says: () => "The repair has started.",
    unless: ({ groups }) => groups.length === 0 && unchanged("No damaged copies are known."),
  },
  archiveCrashes: {
    says: () => "All crash reports are acknowledged.",
    unless: (result) => result.unchanged && unchanged("There are no new crash reports."),
  },

  endFounding: { says: () => "New nodes now need your approval." },
  bootstrap: { says: () => "This node is a member of a cluster." },
  approve: { says: (nodes) => `Approved ${nodes.map(({ name }) => name).join(", ")}.` },
  deny: { says: (nodes) => `Denied ${nodes.map(({ name }) => name).join(", ")}.` },
  setAdmission: {
    says: (_, { mode }) =>
      mode === "approve" ? "New nodes now wait for your approval." : "Saved the rule for new nodes.",
    unless: (result) => result.unchanged && unchanged("This rule for new nodes already applies."),
  },
  maintenance: {
    says: ({ node }, { status }) =>
      status === "maintenance"
        ? `You can now restart ${node} or switch it off. End the maintenance when the node is back.`
        : `${node} is back in service.`,
    unless: ({ node, done, steps, offline, unchanged: isSame }, request) => {
      if (!done) {
        const {
          error: reason = "a step has failed",
          hint,
          advice,
        } = steps.find(({ error }) => error !== "") ?? {};
        if (request === undefined) return failed("MAINTENANCE_FAILED", reason);
        const headline = `Maintenance of ${node} cannot ${request.status === "maintenance" ? "start" : "end"}`;
        return {
          ...failed("MAINTENANCE_FAILED", `${headline}: ${reason}`),
          ...(hint && { hint }),
          ...(advice && { advice, headline }),
        };
      }
      if (isSame) return unchanged(`${node} is not in maintenance${offline ? ", and is off" : ""}.`);
      return offline && partial(`The maintenance has ended, and ${node} is still off. Switch the node on.`);
    },
  },
  removeMember: { says: ({ name }) => `Removed ${name} from the cluster.` },
  takeBack: {
    says: ({ name }) => `${name} is back in the cluster.`,
    unless: (result) => result.unchanged && unchanged(`${result.name} is already back in the cluster.`),
  },
  cancelRemoval: {
    says: ({ name }) => `${name} stays in the cluster.`,
    unless: (result) => result.unchanged && unchanged(`${result.name} is not being removed.`),
  },
  shutDownCluster: { says: () => "The cluster has shut down." },
  cancelShutdown: {
    says: () => "The cluster runs on every node that is on.",
    unless: (result) => result?.unchanged && unchanged("No node that is on is shutting down."),
  },
  restartService: { says: (_, __, node) => `Restarted the service on ${node}.` },
  upgrade: {
    says: () => "The upgrade has finished.",
    unless: ({ restarted, release, renewed = [], etcd_restarts: voters = [] }) =>
      release === null &&
      [...restarted, ...renewed, ...voters].length === 0 &&
      unchanged("Every daemon runs the installed version."),
  },

  checkForUpdate: {
    says: ({ available }) =>
      available === null
        ? "The check found no update."
        : `The check found version ${shortBuild(available.build)}.`,
  },
  offerPackage: { says: () => "The package for a new machine is ready." },
  inviteMachine: { says: () => "Created an invitation for one machine." },
  setUpdatePolicy: {
    says: (_, { isHeld }) => {
      if (isHeld === undefined) return "Saved the update settings.";
      return isHeld
        ? "Updates are on hold. An update that has started continues."
        : "Updates are allowed again.";
    },
    unless: (result, request) => {
      if (!result.unchanged) return undefined;
      if (request?.isHeld === undefined)
        return unchanged("The channel and the window of updates already have these values.");
      return unchanged(request.isHeld ? "Updates are already on hold." : "Updates are not on hold.");
    },
  },
  runUpdate: { says: () => "The update has started.", unless: unlessNoRollout },
  rebootCluster: { says: () => "The reboot has started.", unless: unlessNoRollout },
  undoUpdate: { says: () => "The nodes are returning to the previous version.", unless: unlessNoRollout },
  cancelRollout: {
    says: () => "The update or reboot is closed. No further step begins.",
    unless: ({ rollout }) =>
      rollout === null && unchanged("No update or reboot is in progress, and no failure is left to dismiss."),
  },

  addDisks: {
    says: ({ report }, _, node) =>
      `Added ${report.map(({ path }) => (path.startsWith("/dev/") ? path : "a file")).join(", ")} in ${node}.`,
    unless: (result, request) => {
      if (request?.dry_run || result.dryRun) return undefined;
      return result.report.length === 0
        ? unchanged("Nothing to do: no available disk matches.")
        : amongNewDisks(result);
    },
  },
  wipeDisk: { says: ({ path }) => `Erased ${path}.` },
  removeDisk: {
    says: ({ osd }) => `Removed disk ${osd}.`,
    unless: ({ osd, cleaned }) =>
      !cleaned &&
      partial(
        `Removed disk ${osd}. The disk still contains your data. Its node erases the disk when the node is back.`,
      ),
  },
  cancelDiskRemoval: { says: ({ osd }) => `Disk ${osd} stays in the cluster.` },
  replaceDisk: {
    says: ({ osd, newOsd }) =>
      `Replaced disk ${osd}. ${newOsd === undefined ? "The cluster is copying the data to the new disk." : "The new disk has the data."}`,
    unless: (result) =>
      result.unchanged &&
      unchanged(`Disk ${result.osd} has already been replaced with ${result.path}, so nothing was changed.`),
  },
  growDisks: {
    says: () => "The cluster now counts the additional space.",
    unless: ({ osds }) =>
      osds.length === 0 && unchanged("The cluster already counts all space of its disks."),
  },
  vacateDisk: { says: ({ osd }) => `Disk ${osd} is ready to be replaced.` },
  adoptDisks: {
    says: ({ report }, _, node) => `Found ${counted(report.length, "disk")} of this cluster in ${node}.`,
    unless: ({ report }) =>
      report.length === 0
        ? unchanged("The node has no unused disk of this cluster.")
        : amongRows(
            "PROGRAM_FAILED",
            "disk",
            report.map((disk) => (disk.report === "Failure" ? disk.error : null)),
          ),
  },
  restartOsd: { says: ({ osd }) => `Restarted disk ${osd}.` },
  startOsd: {
    says: ({ osd }) => `Disk ${osd} is running.`,
    unless: (result) => result.unchanged && unchanged(`Disk ${result.osd} is already running.`),
  },
  acceptDisk: { says: () => "Accepted the disk's values." },
  locateDisk: { says: ({ osd, on }) => `The light of disk ${osd} is ${on ? "on" : "off"}.` },

  enableGateway: {
    says: (_, { https }) =>
      https
        ? "S3 is now also served by HTTPS. Show the keys again to get the new settings."
        : "The S3 service is on.",
    unless: whereRunning,
  },
  enableIngress: {
    says: ({ wanted }) => `The virtual IP is ${wanted?.vip?.split("/")[0]}.`,
    unless: whereRunning,
  },
  createS3User: { says: ({ name }) => `The owner ${name} is set up.` },
  createS3Key: { says: ({ keys }) => `Created the key ${keys.at(-1)?.access_key}.` },
  removeS3Key: { says: () => "Removed the key." },
  removeS3User: { says: ({ name }) => `Removed ${name}.` },
  createS3Bucket: {
    says: ({ name }) => `Created the bucket ${name}.`,
    unless: (result) =>
      result.unchanged && unchanged(`The bucket ${result.name} already exists, and keeps its contents.`),
  },
  configureS3Bucket: {
    says: ({ name }) => `Saved ${name}.`,
    unless: (result) => result.unchanged && unchanged(`${result.name} already has these settings.`),
  },
  abortS3Uploads: {
    says: ({ aborted }) => `Deleted ${counted(aborted, "unfinished upload")}.`,
    unless: ({ aborted }) => aborted === 0 && unchanged("The bucket has no unfinished uploads."),
  },
  removeS3Bucket: { says: ({ name }) => `Deleted the bucket ${name}.` },

  createShare: onceApplied(
    ({ name }) => `Created the share ${name}.`,
    ({ name }) => `The share ${name} already exists, and keeps its files.`,
  ),
  setShare: onceApplied(
    ({ name }) => `Saved ${name}.`,
    ({ name }) => `${name} already has these settings.`,
  ),
  renameShare: onceApplied(({ name }) => `The share is now named ${name}.`),
  repairShare: {
    says: ({ repaired, renamed }) => `Repaired ${counted(repaired, "item")}, and renamed ${renamed}.`,
    unless: ({ repaired, renamed }) => repaired + renamed === 0 && unchanged("No file needed a repair."),
  },
  undeleteFile: { says: undeletedText },
  emptyRecycleBin: {
    says: ({ name }) => `Emptied the recycle bin of ${name}.`,
    unless: (result) => result.unchanged && unchanged(`The recycle bin of ${result.name} is already empty.`),
  },
  importShare: {
    says: ({ outcome }) => `Imported ${counted(outcome?.files ?? 0, "file")}.`,
    unless: ({ plan, outcome }) => {
      const { missing } = outcome ?? plan;
      if (outcome !== null && missing > 0)
        return partial(`The share lacks ${counted(missing, "item")} of the source.`);
      return outcome === null && unchanged("Nothing was imported.");
    },
  },
  setHomeFolders: {
    says: (_, { enabled }) => (enabled ? "Every user has a home folder." : "New users get no home folder."),
    unless: (result, request) => {
      if (!result.unchanged) return undefined;
      return unchanged(
        request
          ? `Home folders are already ${request.enabled ? "on" : "off"}.`
          : "Home folders already have this setting.",
      );
    },
  },
  removeShare: {
    says: ({ name }, { delete_files }) =>
      delete_files ? `Deleted ${name} and its files.` : `Removed ${name}. Its files are kept.`,
    unless: ({ name, applied }) => !applied && partial(`Removed ${name}. ${notApplied}`),
  },
  addUser: onceApplied(({ name }) => `Added ${name}.`),
  setUserGroups: onceApplied(
    ({ name }) => `Saved the groups of ${name}.`,
    ({ name }) => `${name} already has these groups.`,
  ),
  setUserPassword: {
    says: (user) => `Changed the password of ${user.name}. ${connectionsText(user)}`,
    unless: (user) =>
      !user.applied && partial(`Changed the password of ${user.name}. ${connectionsText(user)}`),
  },
  removeUser: onceApplied(({ name }) => `Removed ${name}.`),

  createFileSystem: { says: ({ name }) => `Created the file system ${name}.` },
  createFolder: {
    says: ({ path }) => `The folder ${path} is ready.`,
    unless: (result) =>
      result.unchanged && unchanged(`The folder ${result.path} already exists, and keeps its files.`),
  },
  enableNfs: { says: () => "The NFS service is on.", unless: whereRunning },
  createExport: {
    says: ({ pseudo_path }) => `The cluster exports ${pseudo_path}.`,
    unless: (result) => result.unchanged && unchanged(`The cluster already exports ${result.pseudo_path}.`),
  },
  removeExport: { says: ({ pseudo_path }) => `Removed ${pseudo_path}.` },

  connectClient: {
    says: ({ name }) => `The setup of ${name} is ready.`,
    unless: (result) =>
      result.unchanged &&
      unchanged(`The client ${result.name} already exists, and keeps its storage and its key.`),
  },
  disconnectClient: { says: ({ name }) => `Disconnected ${name}. Its data is kept.` },

  growImage: {
    says: ({ name, bytes }) => `Enlarged ${name} to ${formatBytes(bytes)}.`,
    unless: ({ name, bytes, previous_bytes: previous }) =>
      bytes === previous && unchanged(`${name} already has ${formatBytes(bytes)}.`),
  },
  removeImage: {
    says: ({ name, snapshots }) =>
      `Deleted ${name}${snapshots === 0 ? "" : ` and its ${counted(snapshots, "snapshot")}`}.`,
  },

  addAlertChannel: {
    says: ({ name }) => `The channel ${name} is set up. Choose “Test” to check it.`,
    unless: (result) => result.unchanged && unchanged(`The channel ${result.name} already exists.`),
  },
  removeAlertChannel: { says: ({ name }) => `Removed ${name}.` },
  testAlertChannels: {
    says: (results) =>
      `The server of ${results.map(({ name }) => name).join(", ")} accepted a test message. Check that it has arrived.`,
    unless: (results) =>
      amongRows(
        "ALERT_NOT_DELIVERED",
        "channel",
        results.map(({ name, error }) => (error === null ? null : `the test of ${name} failed: ${error}`)),
      ),
  },
  silenceAlerts: {
    says: ({ silencedUntil }) => (silencedUntil === null ? "Alerts are sent again." : "Alerts are silenced."),
  },

  addAccount: { says: (account) => withPending(`Added the account ${account.name}.`, account) },
  resetAccount: { says: (account) => withPending(`${account.name} has a new password.`, account) },
  setAccountRole: {
    says: (account) => withPending(`The role of ${account.name} is now ${account.role}.`, account),
    unless: (result) =>
      result.unchanged && unchanged(`The role of ${result.name} is already ${result.role}.`),
  },
  removeAccount: { says: (account) => withPending(`Removed the account ${account.name}.`, account) },
  createPageAuthority: { says: () => "The cluster has a certificate." },
  replacePageAuthority: { says: () => "Replaced the cluster's certificate." },

  createSnapshot: { says: (_, { target }) => `Took a snapshot of ${target}.` },
  removeSnapshot: {
    says: (result) => ["Deleted the snapshot.", ...delaySentences(result)].join(" "),
  },
  releaseHolds: {
    says: (_, { removed }) =>
      `Released the holds.${removed ? "" : " Back up now, because the newest backup may still have the damaged files."}`,
  },
  purgeSnapshots: {
    says: (result) => purgedSentences(result).join(" "),
    unless: (result) => result.removed.length === 0 && unchanged(purgedSentences(result).join(" ")),
  },
  restoreSnapshot: {
    says: ({ replaced, restored_to: to }) =>
      `Restored ${replaced === undefined ? "" : `${counted(replaced, "file")} `}to ${to || "the top of the share"}.`,
    unless: ({ skipped_count: skipped, damaged, replaced, deleted }) => {
      if (skipped > 0 || damaged !== undefined) return partial("Some of the data could not be restored.");
      return replaced === 0 && !deleted && unchanged("No file differed from the snapshot.");
    },
  },
  setSnapshotPolicy: {
    says: () => "Saved the schedule.",
    unless: (result) => result.unchanged && unchanged("This schedule already applies."),
  },
  removeSnapshotPolicy: { says: () => "Turned the schedule off. The snapshots are kept." },

  addBackupTarget: {
    says: addedTarget,
    unless: (result) =>
      result.unchanged && unchanged(`The target ${result.name} already exists, and keeps its backups.`),
  },
  addBackupDisk: { says: addedTarget },
  createBackupKey: { says: () => "The cluster has an SSH key for backups." },
  removeBackupTarget: { says: ({ name }) => `Removed ${name}.` },
  removeBackupDisk: { says: ({ disk }) => `Removed the disk ${disk}.` },
  setBackupPlan: {
    says: ({ name }) => `Saved the plan of ${name}.`,
    unless: (result) => result.unchanged && unchanged(`${result.name} already has this plan.`),
  },
  setBackupCredentials: {
    says: ({ name }, { host_key }) =>
      host_key === undefined
        ? `${name} uses the new credentials, and the server accepts them.`
        : `${name} trusts the new host key.`,
    unless: ({ name, changed }) =>
      !changed && unchanged(`Nothing was changed, and the server of ${name} works.`),
  },
  testBackupPassphrase: {
    says: () => "The passphrase is correct.",
    unless: ({ other_disks: others }) => others.length > 0 && partial("The passphrase fits only some disks."),
  },
  runBackup: { says: (_, { name }) => `The backup to ${name} is complete.` },
  verifyBackup: { says: (_, { name }) => `The backups in ${name} have passed the check.` },
  restoreBackup: {
    says: ({ restored }) => `Restored ${restored.map(({ to }) => to).join(", ")}.`,
    unless: ({ restored, skipped, access = [], is_incomplete: isIncomplete }) => {
      const places = restored.map(({ to }) => to).join(", ");
      if (restored.length > 0)
        return isIncomplete && partial(`Restored ${places}, but not everything that you asked for.`);
      const reason = skipped[0]?.reason ?? "the cluster lacks nothing that the backup has";
      if (access.length > 0) return partial(`No data was restored: ${reason}.`);
      return isIncomplete
        ? {
            ...failed("RESTORE_REFUSED", `nothing was restored: ${reason}`),
            hint: "Correct that cause, or restore under a name that is not in use.",
          }
        : unchanged(`Nothing was restored: ${reason}.`);
    },
  },
};

export type ChangeName = keyof typeof rules;
export const changeNames = Object.keys(rules) as ChangeName[];

/** Only commands call these routes, whose results are like those of another route. */
const borrowedRules: Readonly<Record<string, ChangeName>> = {
  restoreRepository: "restoreBackup",
  rollOutPackage: "runUpdate",
};

/** The name of the rule for a route's result, or undefined if the route has no rule. */
export function ruleOfRoute(route: string): ChangeName | undefined {
  return Object.hasOwn(rules, route) ? (route as ChangeName) : borrowedRules[route];
}

/** The jobs that can succeed although their work has failed, as they do in MicroCeph. */
const routesOfJobs: Readonly<Record<string, PageChange>> = {
  "disk.add": "addDisks",
  "disk.adopt": "adoptDisks",
  "cluster.maintenance": "maintenance",
  "backup.restore": "restoreBackup",
};

/** `node` is the name of the member that has answered. */
export function outcomeOf<Name extends PageChange>(
  name: Name,
  result: ChangeResult<Name>,
  request: ChangeRequest<Name>,
  node = "this node",
): Outcome {
  return shortfallOf(name, result, request) ?? changed(rules[name].says(result, request, node));
}

/** The outcome, unless it is a plain success. */
export function shortfallOf<Name extends PageChange>(
  name: Name,
  result: ChangeResult<Name>,
  request?: ChangeRequest<Name>,
): Outcome | undefined {
  return rules[name].unless?.(result, request) || undefined;
}

/** Undefined while the job is running. `route` is the route that has started the job, if that is known. */
export function outcomeOfJob(
  { kind, state, error, result }: Pick<Job, "kind" | "state" | "error" | "result">,
  route = routesOfJobs[kind],
): Outcome | undefined {
  if (state === "running") return undefined;
  if (error !== null) return outcomeOfJobError(error);
  // A viewer gets no results.
  const shortfall = route && result !== null && shortfallOf(route, result as ChangeResult<PageChange>);
  return shortfall || changed("");
}

/** Whether a route's reply is a job that the request has started. The reply of `cancelJob` is somebody else's job. */
export function hasStartedJob(name: PageChange, reply: unknown): reply is Job {
  return (
    name !== "cancelJob" &&
    typeof reply === "object" &&
    reply !== null &&
    "progress" in reply &&
    "step" in reply
  );
}
