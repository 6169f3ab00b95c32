import { z } from "zod";
import type { CallOptions } from "#ceph/command/commands.ts";
import { osdCapabilities } from "#ceph/config/keyring.ts";
import { makeKeyLike } from "#ceph/daemons/key-kind.ts";
import { listLocalOsds, startOsd } from "#ceph/daemons/osd/osd.ts";
import { adoptOsd, type FoundOsd, findOsds } from "#ceph/daemons/osd/osd-adopt.ts";
import { movedOsds } from "#ceph/daemons/osd/osd-control.ts";
import { osdsWithKeys } from "#ceph/daemons/osd/osd-encryption.ts";
import { diskOwners } from "#ceph/daemons/osd/osd-make.ts";
import { relinkParts } from "#ceph/daemons/osd/osd-moved-parts.ts";
import type { OsdAux } from "#ceph/daemons/osd/osd-parts.ts";
import { waitOsdStarted } from "#ceph/daemons/osd/osd-start-wait.ts";
import { searchableDevices } from "#ceph/disks/device-kinds.ts";
import { locateOwners } from "#ceph/disks/device-owners.ts";
import { type BlockDevice, listBlockDevices } from "#ceph/disks/inventory.ts";
import { allOurs, readTable } from "#ceph/disks/partitions.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, MicrocephError, messageOf, noCeph } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import { defineJob } from "#node/define-job.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import { restoredDiskKeys } from "#node/member/recovery/restored-disk-keys.ts";
import { accessOf, commandsOf, commandsOnceKnown, daemonDepsOf } from "#node/runtime-of.ts";
import { runProgram } from "#process/run-program.ts";
import { lockedDeviceWarnings, unlockLocalOsds, withBackupKeys } from "./backup-disk-keys.ts";
import { type AdoptedDisk, diskEndpoints } from "./contract.ts";
import { formerMemberOf, inheritSettings, keepHostPlace } from "./former-host.ts";
import { noteWaitingOsds } from "./waiting-osds.ts";

/** Long enough for the monitors to find each other again after a host died. */
const callMs = 60_000;
const upMs = 120_000;

/**
 * The job of `disk adopt` on this node: OSDs of this cluster that lie on its disks, and that it knows nothing of
 * because it was installed anew or got the disks from another host, run here again. Their disks are only read.
 * Idempotent: what is done is found done by the next run.
 */
export const adoptDisksJob = defineJob({
  kind: "disk.adopt",
  request: z.object({ dryRun: z.boolean(), withoutMonitors: z.boolean().default(false) }),
  result: diskEndpoints.adoptDisks.result,
  needs: "member",
  run: async ({ dryRun, withoutMonitors }, tools) => {
    const { cluster, daemon } = tools;
    // Where monitors answer, they say what is theirs.
    if (withoutMonitors && cluster.cephView.answers) {
      throw new MicrocephError(
        "RECOVERY_REFUSED",
        "the monitors are reachable, so omit the option --without-monitors",
      );
    }
    // Also without monitors: the OSDs need ceph.conf, and keys of the cluster's kind.
    const commands = await commandsOnceKnown(cluster, tools);
    const ceph = withoutMonitors ? null : commands;
    const { deps } = cluster.deps.cephNode;
    const call: CallOptions = { deadlineMs: callMs, signal: tools.signal };
    tools.report(5, "scanning the disks of this node for OSDs");
    const fsid = fsidOf(cluster.journal.entries());
    if (fsid === null) throw noCeph();
    const [dump, owners, devices] = await Promise.all([
      ceph?.osdDump(call),
      diskOwners(deps).then(locateOwners),
      listBlockDevices(),
    ]);
    const unowned = searchableDevices(devices).filter(
      ({ device }) => !owners.some((owner) => owner.device === device),
    );
    const backupKeys = withoutMonitors ? await restoredDiskKeys(cluster, tools.signal) : {};
    const unlocking = withoutMonitors ? withBackupKeys(deps, backupKeys) : deps;
    const found = await findOsds(unlocking, {
      devices: unowned,
      keyed: osdsWithKeys(Object.keys(backupKeys)),
      registered: dump?.osds.filter(({ destroyed }) => !destroyed) ?? null,
      fsid,
    });
    const purged = purgedOsds(cluster.journal.entries());
    const report: AdoptedDisk[] = [];
    const start = async (osd: OsdId): Promise<void> => {
      await startOsd(deps, osd);
      const onProgress = (text: string): void => tools.report(50, text);
      if (!withoutMonitors)
        await waitOsdStarted(deps, osd, { upDeadlineMs: upMs, signal: tools.signal, onProgress });
    };
    /** One line of the report: what is found, and what became of it. */
    const attempt = async (osd: number, path: string, act: () => Promise<unknown>): Promise<void> => {
      try {
        await act();
        report.push({ osd, path, report: dryRun ? "Found" : "Success", error: "" });
      } catch (error) {
        if (tools.signal.aborted) throw error;
        const code = isMicrocephError(error) ? ` [${error.code}]` : "";
        report.push({ osd, path, report: "Failure", error: `${messageOf(error)}${code}` });
      }
    };
    const runsElsewhere = (osd: number): boolean => dump?.osds.find(({ id }) => id === osd)?.up ?? false;
    const usable = dryRun ? [] : found.filter(({ osd, uuid }) => !runsElsewhere(osd) && !purged.has(uuid));
    const warnings = [
      ...(usable.length === 0 ? [] : await succeedFormerHost(cluster, usable, withoutMonitors, call)),
      ...(withoutMonitors ? await lockedDeviceWarnings(unowned, found, backupKeys) : []),
    ];
    // They are known here, under names that their disks no longer have.
    for (const { osd, path, parts } of await movedOsds(deps))
      await attempt(osd, path, async () => dryRun || relinkParts(deps, osd, parts).then(() => start(osd)));
    for (const [index, one] of found.entries()) {
      const { osd, uuid } = one;
      const { stablePath, partOf, name } = one.main.device;
      tools.report(10 + Math.floor((80 * index) / found.length), `osd.${osd} on ${stablePath}`);
      await attempt(osd, stablePath, async () => {
        if (runsElsewhere(osd)) throw new MicrocephError("DISK_IN_USE", `osd.${osd} runs on another node`);
        if (purged.has(uuid)) throw new MicrocephError("REMOVAL_TOO_LATE", `osd.${osd} was removed`);
        if (dryRun) return;
        await daemon.diskTurns.run([`disk ${partOf?.disk ?? name}`], async () => {
          await adopt(cluster, one, { devices, withoutMonitors }, call);
          if (withoutMonitors) noteWaitingOsds(cluster.deps.store);
          else await start(osd);
        });
      });
    }
    if (withoutMonitors && !dryRun) warnings.push(...(await unlockLocalOsds(unlocking)));
    await daemon.disks.refresh();
    await cluster.reconcilers.settleFacts();
    cluster.cephView.refresh();
    return { report, ...(warnings.length > 0 && { warnings }) };
  },
});

/** Takes over the settings and the CRUSH location of the host that had these OSDs. Returns warnings. Idempotent. */
async function succeedFormerHost(
  cluster: MemberContext,
  found: readonly FoundOsd[],
  withoutMonitors: boolean,
  call: CallOptions,
): Promise<readonly string[]> {
  const uuids = (osds: readonly { readonly uuid: string }[]): string[] => osds.map(({ uuid }) => uuid);
  const former = formerMemberOf(cluster, uuids(found), uuids(await listLocalOsds(daemonDepsOf(cluster))));
  if (former !== null) inheritSettings(cluster, former);
  if (!withoutMonitors)
    return keepHostPlace(
      cluster,
      found.map(({ osd }) => osd),
      call,
    );
  noteWaitingOsds(cluster.deps.store);
  return [];
}

async function adopt(
  cluster: WritesDocument & Pick<MemberContext, "deps">,
  found: FoundOsd,
  { devices, withoutMonitors }: { devices: readonly BlockDevice[]; withoutMonitors: boolean },
  call: CallOptions,
): Promise<void> {
  const { deps } = cluster.deps.cephNode;
  const { osd, uuid } = found;
  // Monitors that are made of what OSDs have learn their keys from them, too.
  const key = withoutMonitors
    ? makeKeyLike(accessOf(cluster).adminKey)
    : await commandsOf(cluster).authGetOrCreate(`osd.${osd}`, osdCapabilities, call);
  await adoptOsd(deps, found, {
    key,
    waitsForMonitors: withoutMonitors,
    partitionOf: (device) => ownPartition(device, devices),
  });
  // It was to go with its former host; with its disk here it stays.
  if (cluster.document.view().removals[uuid] !== undefined) {
    cluster.document.setRemoval(uuid, null);
    cluster.wake("disk adopted");
  }
}

/** A partition that was made for an OSD: where it lies, so that it goes with the OSD. */
async function ownPartition(
  { partOf }: BlockDevice,
  devices: readonly BlockDevice[],
): Promise<OsdAux["partition"]> {
  const disk = devices.find(({ name }) => name === partOf?.disk);
  if (partOf === null || disk === undefined) return null;
  const table = await readTable(disk.path, { run: runProgram });
  const partition = table?.partitions.find(({ number }) => number === partOf.number);
  if (table === undefined || partition === undefined || !allOurs(table)) return null;
  return { carrier: disk.stablePath, uuid: partition.uuid };
}
