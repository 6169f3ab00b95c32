import { z } from "zod";
import type { CallOptions } from "#ceph/command/commands.ts";
import { readEncryption } from "#ceph/command/network-encryption.ts";
import { query } from "#ceph/command/schemas.ts";
import { encryptionSetting } from "#control/monitors/desired-encryption.ts";
import { foundKind, hasSecureDefaults, originOf } from "#control/monitors/origin.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { dataPool } from "#features/access/s3/gateway-pools.ts";
import { lanNameOf } from "#features/cluster/host-names/spec.ts";
import { enabledModules } from "#features/cluster/mgr-modules/modules.ts";
import { unrecordedRevocations } from "#features/lifecycle/members/unrotated-keys.ts";
import { targetsIn } from "#features/protection/backup/targets/stored-targets.ts";
import { mayHoldImages } from "#features/storage/pools/dependent-images.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { suggestedKeep } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Condition } from "#health/condition.ts";
import { fieldsOf } from "#ids/json.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsDocument, ReadsJournal, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import type { Entry } from "#state/journal/types.ts";
import {
  backupLayout,
  checkFailed,
  encryptionOff,
  moduleExposed,
  nameNotAnnounced,
  orchestratorOff,
  timeMachinePolicy,
} from "./findings.ts";
import { missingSettings } from "./missing-settings.ts";

type Member = ReadsDocument & ReadsJournal & RunsCephCommands & Pick<MemberContext, "publicNetwork">;
type Check = (member: Member, call: CallOptions) => Condition[] | Promise<Condition[]>;

const callTimeoutMs = 10_000;

const clusterChecks: Readonly<Record<string, Check>> = {
  "the cluster's name": checkName,
  "the keys of revoked members": unrecordedRevocations,
  "Time Machine shares": checkTimeMachine,
  "the layout of backups": checkBackupLayout,
};
/** An adopted Ceph keeps its own settings, whichever version has adopted it. */
const cephChecks: Readonly<Record<string, Check>> = {
  "network encryption": checkEncryption,
  "Ceph's settings": checkSettings,
  "the manager's modules": checkModules,
};

/** What a cluster still lacks because an earlier version created it (docs/earlier-versions.md). Changes nothing. */
export async function earlierVersionFindings(member: Member, signal: AbortSignal): Promise<Condition[]> {
  const entries = member.journal.entries();
  if (!isFromEarlierVersion(entries)) return [];
  const hasOwnCeph = fsidOf(entries) !== null && originOf(entries).adopted === undefined;
  const checks = Object.entries({ ...clusterChecks, ...(hasOwnCeph ? cephChecks : {}) });
  const results = await Promise.allSettled(
    checks.map(async ([, check]) => check(member, { deadlineMs: callTimeoutMs, signal })),
  );
  const findings = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  const failure = results.find((result) => result.status === "rejected");
  if (failure === undefined) return findings;
  const topics = checks.flatMap(([topic], at) => (results[at]?.status === "rejected" ? topic : []));
  return [...findings, checkFailed.raise({ topics, error: messageOf(failure.reason) })];
}

/** Version 0.2.0 has all the defaults that are checked here, and is the first to record a new cluster's format. */
function isFromEarlierVersion(entries: readonly Entry[]): boolean {
  const founding = entries.find(({ kind }) => kind === foundKind);
  return founding !== undefined && fieldsOf(founding.body).format === undefined;
}

function checkName(member: Member): Condition[] {
  const { enabled, isConfigured } = lanNameOf(member);
  return enabled || isConfigured ? [] : [nameNotAnnounced.raise()];
}

function checkTimeMachine({ document }: Member): Condition[] {
  const { services } = document.view();
  return sharesOf(services).flatMap((share) => {
    const keep = suggestedKeep(services, share);
    return keep === undefined ? [] : timeMachinePolicy.raise({ name: share.name, keep });
  });
}

async function checkBackupLayout(member: Member, call: CallOptions): Promise<Condition[]> {
  const undecided = targetsIn(member).filter(({ plan }) => plan.layout === undefined);
  if (undecided.length === 0) return [];
  const pools = await commandsOf(member).pools(call);
  const isAffected = pools.some((pool) => mayHoldImages(pool) || pool.name === dataPool);
  return isAffected ? undecided.map(({ name }) => backupLayout.raise(name)) : [];
}

async function checkEncryption(member: Member, call: CallOptions): Promise<Condition[]> {
  const isChosen = member.document.view().settings[encryptionSetting] !== undefined;
  if (isChosen || hasSecureDefaults(member.journal.entries())) return [];
  return (await readEncryption(commandsOf(member), call)) === "off" ? [encryptionOff.raise()] : [];
}

async function checkSettings(member: Member, call: CallOptions): Promise<Condition[]> {
  const ceph = commandsOf(member);
  const [config, supported, pools] = await Promise.all([
    ceph.configDump(call),
    query(ceph, ["config", "ls"], z.array(z.string()).min(1), call),
    ceph.pools(call),
  ]);
  const hasFileSystem = pools.some(({ applications }) => applications.includes("cephfs"));
  return missingSettings({ config, supported, hasFileSystem });
}

async function checkModules(member: Member, call: CallOptions): Promise<Condition[]> {
  if (hasSecureDefaults(member.journal.entries())) return [];
  const ceph = commandsOf(member);
  const [enabled, config] = await Promise.all([enabledModules(ceph, call), ceph.configDump(call)]);
  const hasAddress = (module: string): boolean =>
    config.some(({ name }) => name.startsWith(`mgr/${module}/`) && name.endsWith("/server_addr"));
  const anyAddress = member.publicNetwork()?.includes(":") ? "::" : "0.0.0.0";
  return [
    ...(enabled.includes("microceph") ? [] : [orchestratorOff.raise()]),
    ...["dashboard", "prometheus"]
      .filter((name) => enabled.includes(name) && !hasAddress(name))
      .map((name) => moduleExposed.raise({ name, anyAddress })),
  ];
}
