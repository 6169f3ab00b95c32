import type { PlacedReport } from "#api/contract/services.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import { reachesAllOf } from "#features/access/connect/share-access.ts";
import { clientAddress, unreachedAt } from "#features/access/ingress/client-address.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { hostNames } from "#features/access/lan-name/member-plan.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { bypassesShare } from "#features/access/nfs/share-overlap.ts";
import { isBehindVirtualIp } from "#features/access/nfs/spec.ts";
import { shownExports } from "#features/access/nfs/stored-exports.ts";
import { smbAddress } from "#features/access/smb/address.ts";
import { type LoadState, readLoaded, readOnlyReason } from "#features/access/smb/applied.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { type ServedShare, servedShares } from "#features/access/smb/served.ts";
import { accountsOf, usableAccounts } from "#features/access/users/accounts.ts";
import { mayBeHome } from "#features/access/users/homes.ts";
import { jobOutcomes } from "#features/cluster/jobs/outcomes.ts";
import { clientDelayOf } from "#features/cluster/services/answers.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { unlimitedSeconds } from "#features/storage/share-volumes/bin-lifetime.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { admitsNobody } from "#features/storage/share-volumes/common-clients.ts";
import { type Reading, type ReadingNode, readShares } from "#features/storage/share-volumes/readings.ts";
import { type DatedReadings, readSharesIfChanged } from "#features/storage/share-volumes/reused-readings.ts";
import { admittedUsers, canWrite, squashOf, writerOf } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import {
  idOfShare,
  instanceOfShare,
  isImportInto,
  pseudoPathOf,
  sharesOf,
} from "#features/storage/share-volumes/stored-shares.ts";
import { suggestedKeep } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import { memberFacts } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers, KnowsServices, UsesLocalStore } from "#node/member/member-roles.ts";
import { activeVirtualIp } from "#node/services/active-virtual-ip.ts";
import {
  clusterState,
  placedOn,
  placedReport,
  specOf,
  virtualIpCandidates,
  virtualIpHolders,
} from "#node/services/placed-report.ts";
import { virtualIpState } from "#node/services/reach.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import type { FailoverNeed, ShareEndpoint, ShareRow } from "./contract.ts";

const callTimeoutMs = 8_000;

type Member = KnowsMembers &
  KnowsServices &
  UsesLocalStore &
  Pick<MemberContext, "cephView" | "publicAddress"> & { readonly deps: { readonly cephNode: ReadingNode } };
type Finding = Pick<ShareEndpoint, "problem" | "unconfirmed">;
type Gateway = Pick<ShareEndpoint, "address" | "port"> & Finding & { readonly failsOver: boolean };

const notLoaded = "the SMB gateway has not confirmed the current shares and users";
const loadFindings: Readonly<Record<LoadState, Finding>> = {
  current: { problem: null },
  applying: { problem: notLoaded, unconfirmed: "applying" },
  missing: { problem: notLoaded },
  unknown: { problem: "the SMB gateway's host did not answer a check", unconfirmed: "unknown" },
};

const listings = new WeakMap<object, () => Promise<ShareRow[]>>();

/** Reports all shares. Requests that arrive during one reading share the next reading, however many pages are open. */
export function listShares(cluster: Member & CallsMembers): Promise<ShareRow[]> {
  const list = async (): Promise<ShareRow[]> => {
    const shares = sharesOf(cluster.document.view().services);
    const { rowOf, readings } = await survey(cluster, shares, new AbortController().signal);
    return shares.map((share, at) => rowOf(share, readings[at]));
  };
  return listings.getOrInsertComputed(cluster, () => coalesceCalls(list))();
}

export async function reportShare(
  cluster: Member & CallsMembers,
  share: Share,
  signal: AbortSignal,
): Promise<ShareRow> {
  const { rowOf, readings } = await survey(cluster, [share], signal);
  return rowOf(share, readings[0]);
}

async function survey(cluster: Member & CallsMembers, shares: readonly Share[], signal: AbortSignal) {
  const [{ readings, readAt }, answers] = await Promise.all([
    readSizes(cluster, shares, signal),
    askGateways(cluster, shares, signal),
  ]);
  const common = commonFacts(cluster, shares, answers);
  const rowOf = (share: Share, reading: Reading): ShareRow => ({
    ...shareRow(cluster, common, share, reading),
    ...(readAt !== undefined && { used_at: readAt }),
  });
  return { readings, rowOf };
}

async function readSizes(
  cluster: Member,
  shares: readonly Share[],
  signal: AbortSignal,
): Promise<DatedReadings> {
  const call = { deadlineMs: callTimeoutMs, signal };
  // A share can get an erasure-coded pool without a change of any size.
  if (cluster.cephView.maps.pools.some(({ erasure }) => erasure))
    return { readings: await readShares(cluster.deps.cephNode, shares, call) };
  return readSharesIfChanged(cluster.deps.cephNode, shares, call);
}

/** What the gateways' hosts report. Each answer holds for all shares. */
interface GatewayAnswers {
  readonly smbStateOf: (share: ServedShare) => LoadState;
  readonly nfsDelay: string | null;
}

async function askGateways(
  cluster: KnowsMembers & CallsMembers,
  shares: readonly Share[],
  signal: AbortSignal,
): Promise<GatewayAnswers> {
  const [loaded, nfsDelay] = await Promise.all([
    shares.some(({ smb }) => smb) ? readLoaded(cluster, signal) : null,
    shares.some(({ nfs }) => nfs) ? clientDelayOf(cluster, nfsKind, signal) : null,
  ]);
  return { smbStateOf: loaded?.stateOf ?? (() => "current"), nfsDelay };
}

/** What is the same for all shares, and would be costly to compute for each. */
function commonFacts(cluster: Member, shares: readonly Share[], { smbStateOf, nfsDelay }: GatewayAnswers) {
  const { services } = cluster.document.view();
  const accounts = accountsOf(services);
  const exports = shownExports(clusterState(cluster));
  const gateways = { smb: smbGateway(cluster), nfs: nfsGateway(cluster) };
  const addressFindings = (protocol: "smb" | "nfs"): Finding[] => [
    { problem: conflictAt(cluster, gateways[protocol].address) },
    { problem: unreachedAt(cluster, protocol === "smb" ? smbKind : nfsKind, gateways[protocol].address) },
  ];
  const missing = new Set(memberFacts(cluster).flatMap(([, facts]) => facts.missingExports ?? []));
  const needs = new Map<string, FailoverNeed[]>();
  return {
    ...{ services, accounts, exports, gateways, smbStateOf, nfsDelay },
    admittedBy: admittedUsers(accounts),
    served: new Map(servedShares(shares, usableAccounts(accounts)).map((one) => [one.name, one])),
    servedExports: exports.filter(({ pseudo }) => !missing.has(pseudo)),
    addressFindings: { smb: addressFindings("smb"), nfs: addressFindings("nfs") },
    nfsOutage: gatewayProblem(placedReport(cluster, nfsKind), nfsKind.title),
    hostNameOf: hostNames(cluster),
    restriction: readOnlyReason(cluster),
    outcomes: jobOutcomes(cluster),
    clients: clientRecords(cluster),
    needsOf: (share: Share) =>
      needs.getOrInsertComputed(`${share.smb} ${share.nfs}`, () => failoverNeeds(cluster, share)),
  };
}
type Common = ReturnType<typeof commonFacts>;

/** A share counts as served only if its directory can be read, and its gateway answers and has its current settings. */
function shareRow(cluster: Member, common: Common, share: Share, reading: Reading): ShareRow {
  const { services, accounts, hostNameOf } = common;
  const pool = reading?.pool;
  const gateways = [
    ...(share.smb ? [{ protocol: "smb", ...smbEndpoint(common, share) } as const] : []),
    ...(share.nfs ? [{ protocol: "nfs", ...nfsEndpoint(common, share) } as const] : []),
  ];
  const restriction = canWrite(share, "smb") ? common.restriction : undefined;
  const failsOver = gateways.every((gateway) => gateway.failsOver);
  const lists = clientListsOf(share);
  const imported = common.outcomes.findLast(({ topic }) => isImportInto(share, topic.subject));
  return {
    name: share.name,
    instance: instanceOfShare(share),
    fs: share.fs,
    path: share.path,
    writer: writerOf(share),
    squash: squashOf(share),
    all_users: share.allUsers,
    users: share.users,
    read_only_users: share.readOnlyUsers,
    denied_users: share.deniedUsers,
    smb_access: (share.smb ? common.admittedBy(share) : []).map(({ name, access }) => ({
      name,
      access: restriction === undefined && canWrite(share, "smb") ? access : "read",
    })),
    clients: share.smb && share.nfs ? share.clients : lists[share.smb ? "smb" : "nfs"],
    smb_clients: lists.smb,
    nfs_clients: lists.nfs,
    direct_clients: common.clients.flatMap((one) => (reachesAllOf(one, share.fs) ? one.name : [])),
    other_exports: common.exports
      .filter((one) => bypassesShare(one, share))
      .map(({ pseudo, clients, readOnly }) => ({ pseudo_path: pseudo, clients, read_only: readOnly })),
    quota_bytes: share.quotaBytes,
    used_bytes: reading?.usedBytes ?? null,
    time_machine: share.timeMachine,
    erasure_pool: cluster.cephView.maps.pools.find(({ name, erasure }) => erasure && name === pool)?.name,
    ...(mayBeHome(share, services, accounts) && { may_be_home: true }),
    ...(share.expectsMassChanges && { expect_mass_changes: true }),
    ...(share.recycleSeconds !== undefined && {
      recycle_bin: {
        seconds: share.pendingRecycle?.rule ?? share.recycleSeconds,
        ...(share.pendingRecycle && {
          grace: {
            seconds: share.recycleSeconds === unlimitedSeconds ? null : share.recycleSeconds,
            until: share.pendingRecycle.at,
          },
        }),
        bytes: binSizeEntry.get(services, idOfShare(share))?.bytes ?? null,
      },
    }),
    ...(imported && {
      last_import: { state: imported.state, at: imported.at, job: imported.id, node: imported.member.name },
    }),
    suggested_keep: suggestedKeep(services, share),
    endpoints: gateways.map((gateway) => ({
      protocol: gateway.protocol,
      read_only: !canWrite(share, gateway.protocol),
      ...(gateway.protocol === "smb" && restriction !== undefined && { read_only: true, restriction }),
      address: gateway.address,
      host_name: hostNameOf(gateway.address),
      port: gateway.port,
      ...worstOf([gateway, storageFinding(share, reading), ...common.addressFindings[gateway.protocol]]),
    })),
    gateways_fail_over: failsOver,
    ...(!failsOver && { failover_needs: common.needsOf(share) }),
  };
}

/** An outage takes precedence over a missing answer, and a missing answer over a change in progress. */
function worstOf(findings: readonly Finding[]): Finding {
  for (const unconfirmed of [undefined, "unknown", "applying"] as const) {
    const found = findings.find((one) => one.problem !== null && one.unconfirmed === unconfirmed);
    if (found !== undefined) return { problem: found.problem, ...(unconfirmed && { unconfirmed }) };
  }
  return { problem: null };
}

function storageFinding({ fs }: Share, reading: Reading): Finding {
  if (reading === undefined)
    return { problem: `the file system ${fs} could not be checked`, unconfirmed: "unknown" };
  return { problem: reading === null ? "the share's directory no longer exists" : null };
}

function conflictAt(cluster: Member, address: string | null): string | null {
  const isContested = address === specOf(cluster, ingressKind)?.vip && virtualIpHolders(cluster).length > 1;
  return isContested ? `several members hold ${address}, so some clients might not reach the gateway` : null;
}

function gatewayProblem({ wanted, nodes }: PlacedReport, title: string): string | null {
  if (wanted === null) return `the ${title} is disabled`;
  return nodes.some(({ state }) => state === "placed") ? null : `no ${title} is answering`;
}

/** Whether another member is ready to take over the virtual IP. */
function hasSpareHolder(cluster: Member): boolean {
  return virtualIpCandidates(cluster).length > 1;
}

/** What the cluster lacks for a failover of this share's gateways. */
function failoverNeeds(cluster: Member, share: Share): FailoverNeed[] {
  const state = virtualIpState(cluster);
  const nfs = share.nfs ? specOf(cluster, nfsKind) : null;
  const isNfsMovable =
    nfs === null || nfs.followsVip || (isBehindVirtualIp(state) && nfs.targets.length === 0);
  const isSmbPinned = share.smb && (specOf(cluster, smbKind)?.targets.length ?? 0) > 0;
  const needs: (FailoverNeed | false)[] = [
    cluster.journal.members().size < 2 && "second-member",
    state === null && "virtual-ip",
    state?.fault != null && "usable-virtual-ip",
    (isSmbPinned || !isNfsMovable) && "movable-gateway",
  ];
  const known = needs.filter((need) => need !== false);
  return known.length > 0 ? known : ["standby"];
}

function lockout(share: Share, protocol: "smb" | "nfs"): string | null {
  return admitsNobody(clientListsOf(share)[protocol]) ? "no client address has access" : null;
}

function smbGateway(cluster: Member): Gateway {
  const { address, port, isVirtual, problem } = smbAddress(cluster);
  return {
    address,
    port,
    failsOver: isVirtual && hasSpareHolder(cluster),
    problem: gatewayProblem(placedReport(cluster, smbKind), smbKind.title) ?? problem,
  };
}

/** Whether the list of shares would call some shares unavailable because of their gateway or its address. */
export function hasGatewayProblem(cluster: Member): boolean {
  const shares = sharesOf(cluster.document.view().services);
  const nfsProblem = (): string | null =>
    gatewayProblem(placedReport(cluster, nfsKind), nfsKind.title) ?? nfsGateway(cluster).problem;
  return (
    (shares.some(({ smb }) => smb) && smbGateway(cluster).problem !== null) ||
    (shares.some(({ nfs }) => nfs) && nfsProblem() !== null)
  );
}

function smbEndpoint({ gateways: { smb }, served: all, smbStateOf }: Common, share: Share): Gateway {
  const served = all.get(share.name);
  const outage = smb.problem ?? (served ? lockout(share, "smb") : "no user has access");
  return { ...smb, ...(served && outage === null ? loadFindings[smbStateOf(served)] : { problem: outage }) };
}

function nfsEndpoint(
  { gateways: { nfs }, nfsOutage, servedExports, nfsDelay }: Common,
  share: Share,
): Gateway {
  const pseudo = pseudoPathOf(share);
  const served = servedExports.find((one) => one.pseudo === pseudo);
  const problem =
    nfsOutage ??
    lockout(share, "nfs") ??
    (served ? null : "the NFS gateway does not export the share") ??
    (served?.readOnly && canWrite(share, "nfs")
      ? "the share is still read-only; set its writer again"
      : null) ??
    nfsDelay ??
    nfs.problem;
  return { ...nfs, problem };
}

/** Its problem concerns only the address. */
function nfsGateway(cluster: Member): Gateway {
  const report = placedReport(cluster, nfsKind);
  const ingress = specOf(cluster, ingressKind);
  const spec = specOf(cluster, nfsKind);
  const front = clientAddress(cluster);
  const frontPort = ingress?.nfsPort ?? (spec?.followsVip ? spec.port : undefined);
  if (frontPort !== undefined && (front?.isStandIn || front?.problem))
    return { address: front.address, port: frontPort, failsOver: false, problem: front.problem };
  if (ingress?.nfsPort !== undefined) {
    const isMovable =
      report.wanted?.targets.length === 0 && report.nodes.length < cluster.journal.members().size;
    return {
      address: ingress.vip,
      port: ingress.nfsPort,
      failsOver: isMovable && hasSpareHolder(cluster),
      problem: activeVirtualIp(cluster) === null ? "no member holds the virtual IP" : null,
    };
  }
  if (ingress !== null && spec?.followsVip) {
    const holders = virtualIpHolders(cluster);
    const isHeld = placedOn(cluster, nfsKind).some(
      ([{ id }, one]) => one !== undefined && holders.includes(id),
    );
    return {
      address: ingress.vip,
      port: spec.port,
      failsOver: hasSpareHolder(cluster),
      problem: isHeld ? null : `the NFS gateway does not run on a member that holds ${ingress.vip}`,
    };
  }
  const gateway = report.nodes.find(({ state }) => state === "placed") ?? report.nodes[0];
  const url = URL.parse(gateway?.url ?? "");
  const address = url?.hostname.replace(/^\[|\]$/g, "") ?? null;
  return { address, port: url && Number(url.port), failsOver: false, problem: null };
}
