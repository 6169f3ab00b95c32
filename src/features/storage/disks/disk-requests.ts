import type { Job } from "#api/contract/jobs.ts";
import { encryptedOsd } from "#ceph/daemons/osd/osd-control.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { parseMatch } from "#ceph/disks/match/parse.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { SingleRestartRequest } from "#features/cluster/permits/contract.ts";
import { decimalSize } from "#ids/byte-size.ts";
import { osdId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import type { Handler } from "#node/feature.ts";
import { configuredDisks, inventories, namedMembers, unknownHealthOf } from "#node/member/cluster-report.ts";
import { daemonDepsOf } from "#node/runtime-of.ts";
import { readFact } from "#state/document/fact-kind.ts";
import type { AddRequestDraft, AuxRequest } from "./adding/add-request.ts";
import { type DiskRequest, requestedPaths } from "./adding/disk-request.ts";
import { parseDiskSpecs } from "./adding/disk-spec.ts";
import { bindDisks, needsPins, pinContents } from "./bound-disks.ts";
import type { OsdResult } from "./contract.ts";
import { osdJobs } from "./disk-jobs.ts";
import { unerasedOn } from "./removing/unerased-fact.ts";
import { reservationsOf, reservedDisksFact, withReservations } from "./reserved-disks.ts";

/** The request of a job of `disk add`. Throws USAGE for an expression or a size that cannot be read. */
export function addRequestOf(request: DiskRequest): AddRequestDraft {
  const paths = requestedPaths(request);
  const specs = paths.length === 0 ? [] : parseDiskSpecs(paths);
  if (request.osd_match) parseMatch(request.osd_match);
  return {
    specs: specs.map((spec, n) =>
      spec.kind === "loop"
        ? { kind: "loop", spec: paths[n] ?? "", bytes: spec.sizeBytes, count: spec.count }
        : { kind: "device", spec: paths[n] ?? "", path: spec.path },
    ),
    allAvailable: request.all_available ?? false,
    osdMatch: request.osd_match || null,
    wipe: request.wipe ?? false,
    encrypt: request.encrypt ?? false,
    // MicroCeph's clients always send `encrypt`, so false is not the owner's choice.
    inheritsEncryption: !request.without_encryption,
    wal: auxOf("wal", request),
    db: auxOf("db", request),
    dryRun: request.dry_run ?? false,
    ...(request.class && { deviceClass: request.class }),
  };
}

/** Binds the disks that a request names. An expression may erase only disks that are connected now. */
export async function disksOf(request: DiskRequest, call: Call): Promise<Pick<AddRequestDraft, "disks">> {
  const wipes = !request.dry_run && (request.wipe || request.walwipe || request.dbwipe);
  const pins = wipes && needsPins(call);
  const bind = async (paths: readonly string[]): Promise<Pick<AddRequestDraft, "disks">> => {
    const disks = await bindDisks(paths);
    return { disks: pins ? await pinContents(disks) : disks };
  };
  const named = [...requestedPaths(request), request.waldev ?? "", request.dbdev ?? ""].filter((path) =>
    path.startsWith("/"),
  );
  if (named.length > 0) return bind(named);
  if (!wipes) return {};
  // The checks for foreign data skip a disk that is in use.
  const whole = (await listBlockDevices()).filter(
    ({ partOf, usedBy }) => partOf === null && !(pins && usedBy.length > 0),
  );
  return bind(whole.map(({ path }) => path));
}

function auxOf(kind: "wal" | "db", request: DiskRequest): AuxRequest | null {
  const [device, match, size] = [request[`${kind}dev`], request[`${kind}_match`], request[`${kind}_size`]];
  const [wipe = false, encrypt = false] = [request[`${kind}wipe`], request[`${kind}encrypt`]];
  if (device) return { from: { kind: "device", path: device }, wipe, encrypt };
  if (!match) return null;
  parseMatch(match);
  const bytes = decimalSize(size ?? "");
  if (bytes === undefined) throw new MicrocephError("USAGE", `invalid --${kind}-size: ${size}`);
  if (bytes <= 0) throw new MicrocephError("USAGE", `--${kind}-size must be greater than 0`);
  return { from: { kind: "match", expression: match, bytes: Math.ceil(bytes) }, wipe, encrypt };
}

/** The members' disks: this node's as they are now, the others' as each last said. */
export const diskInventory: Handler<"diskInventory"> = async (_, { cluster, daemon }) => {
  const disks = await daemon.disks.scan();
  const { partitions } = daemon.disks;
  const { labels, nodes } = cluster.document.view();
  const own = labels[cluster.self]?.name ?? daemon.settings.name;
  const asOf = new Date(daemon.now()).toISOString();
  const all = [
    {
      location: own,
      asOf,
      disks,
      ...(partitions.length > 0 && { partitions }),
      ...unknownHealthOf(nodes[cluster.self]),
    },
    ...inventories(cluster).filter(({ location }) => location !== own),
  ];
  const members = namedMembers(cluster);
  return all.map((inventory) => {
    const facts = members.flatMap(({ id, name }) => (name === inventory.location && nodes[id]) || []);
    const unerased = facts.flatMap((one) => unerasedOn(one) ?? []);
    const reserved =
      inventory.location === own
        ? reservationsOf(daemon.jobs.list())
        : facts.flatMap((one) => readFact(reservedDisksFact, one) ?? []);
    return {
      ...inventory,
      disks: withReservations(inventory.disks, reserved),
      ...(inventory.partitions && { partitions: withReservations(inventory.partitions, reserved) }),
      ...(unerased.length > 0 && { unerased }),
    };
  });
};

/** Begin to restart, stop or start one OSD of this node, or to change its key. Throws NOT_FOUND, naming the node that has it. */
export async function startOsdJob(
  { cluster, start, join }: Call,
  action: keyof typeof osdJobs,
  osd: number,
  permission: SingleRestartRequest = {},
): Promise<Job<OsdResult>> {
  const own = await cluster.deps.cephNode.osds();
  if (!own.some((one) => one.osd === osd)) {
    const location = configuredDisks(cluster).find((one) => one.osd === osd)?.location;
    throw new MicrocephError(
      "NOT_FOUND",
      location === undefined ? `there is no osd.${osd}` : `osd.${osd} is on ${location}, not on this node`,
      { data: { osd, location: location ?? null } },
    );
  }
  // A revocation asks this of every OSD: NOT_ENCRYPTED must not leave a failed job.
  if (action === "rotate-key") await encryptedOsd(daemonDepsOf(cluster), osdId(osd));
  // Two changes of one key at a time could leave the OSD with the earlier key.
  return (action === "rekey" ? join : start)(osdJobs[action], { osd, ...permission });
}
