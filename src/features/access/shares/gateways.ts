import { provideVirtualIp } from "#features/access/ingress/first-gateway.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { configureNfsGateways } from "#features/access/nfs/nfs.ts";
import { isExportOf } from "#features/access/nfs/share-overlap.ts";
import { isBehindVirtualIp } from "#features/access/nfs/spec.ts";
import { exportsOf } from "#features/access/nfs/stored-exports.ts";
import { configureSmbGateway } from "#features/access/smb/configure.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import type { CephWork } from "#node/define-job.ts";
import { specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { waitForService } from "#node/services/service-wait.ts";
import type { Enabled } from "./checks.ts";

/** The name of the NFS cluster, if a share has to create one. */
const nfsClusterName = "shares";
/** The port of a gateway behind an ingress that forwards NFS. */
const proxiedNfsPort = 12_049;

/** Gives the cluster the chosen or a leased virtual IP, before the share's gateways start. */
export function enableVirtualIp(vip: string | undefined, enabled: Enabled, work: CephWork): Promise<void> {
  const followers = [enabled.smb ? smbKind : [], enabled.nfs ? nfsKind : []].flat();
  return provideVirtualIp(vip, followers, atProgress(11, work));
}

/** Enables the gateways that are missing, and waits until they serve. Gateways that exist keep their settings. */
export async function enableGateways(enabled: Enabled, work: CephWork): Promise<void> {
  const { cluster, daemon } = work;
  const after = cluster.journal.head()?.revision ?? 0;
  if (enabled.smb && specOf(cluster, smbKind) === null) configureSmbGateway(cluster, {});
  if (enabled.nfs && specOf(cluster, nfsKind) === null) {
    const isProxied = isBehindVirtualIp(virtualIpOf(cluster));
    const placement = isProxied ? { count: 1, bind_port: proxiedNfsPort } : { follow_vip: true };
    configureNfsGateways(daemon, { cluster_id: nfsClusterName, targets: [], ...placement });
  }
  if (enabled.smb) await waitForService({ service: smbKind.type, after }, atProgress(50, work));
  if (enabled.nfs) await waitForService({ service: nfsKind.type, after }, atProgress(75, work));
}

/** Which gateways are configured, and the share's NFS exports. The value is only for comparisons. */
export function howServed(cluster: CephWork["cluster"], share: Share): unknown {
  const exports = exportsOf(cluster.document.view().services).filter((one) => isExportOf(share, one));
  return [specOf(cluster, smbKind) !== null, specOf(cluster, nfsKind) !== null, exports];
}

/** Reports the steps of a part of a job at this point of the whole job. */
function atProgress(progress: number, work: CephWork): CephWork {
  return { ...work, report: (_, step) => work.report(progress, step) };
}
