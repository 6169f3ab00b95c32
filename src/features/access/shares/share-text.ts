import type { Table } from "#cli/render/table.ts";
import { dockerVolumeCommand, mountCommand } from "#features/access/nfs/mount-command.ts";
import { setBinCommand } from "#features/storage/share-volumes/bin-lifetime.ts";
import { grantText, isGroup, mixedWritersText } from "#features/storage/share-volumes/rights.ts";
import { timeMachineAdvice } from "#features/storage/snapshots/time-machine-advice.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { durationInWords } from "#ids/duration.ts";
import { hostPort } from "#ids/host-port.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { FailoverNeed, RemovedShare, ShareEndpoint, ShareRow, ShareSession } from "./contract.ts";

const smbPort = 445;

export function shareTable(shares: readonly ShareRow[]): Table {
  return {
    header: ["NAME", "PROTOCOLS", "USED", "QUOTA", "STATE", "SMB USERS"],
    rows: shares.map((share) => [
      share.name,
      share.endpoints.map(protocolText).join(", "),
      usedText(share),
      quotaText(share),
      stateText(share),
      offers(share, "smb") ? usersText(share) : "",
    ]),
  };
}

/** The settings of a share, and how to connect to it. */
export function shareText(share: ShareRow): string {
  const fields = [
    ["Share", share.name],
    ["State", stateText(share)],
    ["Protocols", share.endpoints.map(protocolText).join(", ")],
    ...(offers(share, "smb") ? [["SMB users", usersText(share)], ...accessRules(share)] : []),
    ...clientFields(share),
    ...otherAccess(share).map((text) => ["Other access", text]),
    ...(share.squash === undefined || share.squash === "root" ? [] : [["NFS squash", share.squash]]),
    ["Used", usedText(share)],
    ["Quota", quotaText(share)],
    ...(share.time_machine ? [["Time Machine", `yes; ${timeMachineLimit(share)}`]] : []),
    ...(share.expect_mass_changes ? [["Mass changes", "expected, so ransomware raises no alert"]] : []),
    ...(share.recycle_bin ? [["Recycle bin", recycleBinText(share.recycle_bin)]] : []),
    ...(share.last_import ? [["Last import", lastImportText(share.last_import)]] : []),
    ...(share.erasure_pool ? [["New files", `erasure-coded in the pool ${share.erasure_pool}`]] : []),
    ["Directory", `${share.path} in the file system ${share.fs}`],
  ];
  const connections = share.endpoints
    .flatMap((endpoint) => connectionsTo(share, endpoint))
    .map(({ system, text }) => [system, text]);
  const connect = connections.length === 0 ? "" : `\nConnect from:\n${aligned(connections, "  ")}`;
  return `${aligned(fields, "")}${connect}${addressNotes(share)}${nobodyNote(share)}${readOnlyNote(share)}${share.writer === "both" ? `\n${mixedWritersText}\n` : ""}${binNote(share)}${quotaNote(share)}${directAccessNote(share)}${snapshotNote(share)}${failoverNote(share)}`;
}

export function timeMachineLimit({ quota_bytes: quota }: Pick<ShareRow, "quota_bytes">): string {
  return quota === null
    ? "without a quota, the backups can fill the cluster"
    : `the quota limits the backups to ${formatBytes(quota)}`;
}

export const importStates = {
  running: "running since",
  success: "completed",
  failure: "incomplete since",
} as const;

function lastImportText({ state, at, job, node }: NonNullable<ShareRow["last_import"]>): string {
  const details = `microceph jobs show ${job.slice(0, 8)} --target ${shellWord(node)}`;
  return `${importStates[state]} ${at.slice(0, 16).replace("T", " ")} UTC (${details})`;
}

export function recycleBinText({ seconds, bytes }: NonNullable<ShareRow["recycle_bin"]>): string {
  const lifetime = `keeps deleted files for ${durationInWords(1000 * seconds)}`;
  return bytes === null
    ? lifetime
    : `${lifetime}, and held ${formatBytes(bytes)} at the last half-hourly check`;
}

function binNote({ name, recycle_bin: bin }: ShareRow): string {
  if (bin === undefined) return "";
  const { seconds, grace } = bin;
  const lifetime = durationInWords(1000 * seconds);
  const lines: string[] = [];
  if (seconds < 3600)
    lines.push(
      `The recycle bin's time is only ${lifetime}. A plain number means seconds, and "m" means minutes. For days, add "d", as in 60d.`,
    );
  if (grace !== undefined) {
    lines.push(
      `From ${grace.until.slice(0, 16).replace("T", " ")} UTC, every file that has been in the bin for more than ${lifetime} is deleted. Until then, the bin keeps ${grace.seconds === null ? "all files" : `files for ${durationInWords(1000 * grace.seconds)}`}.`,
      `To apply the new time now, run: ${setBinCommand(name, seconds)} --yes`,
    );
    if (grace.seconds !== null)
      lines.push(`To keep the former time, run: ${setBinCommand(name, grace.seconds)}`);
  }
  return lines.length === 0 ? "" : `\n${lines.join("\n")}\n`;
}

/** A sentence to append to the advice for a full quota. It is empty unless a shorter time awaits its confirmation. */
export function pendingBinAdvice(name: string, pendingSeconds: number | undefined): string {
  if (pendingSeconds === undefined) return "";
  return ` To delete the older files in the recycle bin now, run \`${setBinCommand(name, pendingSeconds)} --yes\`.`;
}

/** Null unless the share has used up its quota. */
export function quotaWarning({ used_bytes: used, quota_bytes: quota }: ShareRow): string | null {
  if (used === null || quota === null || used < quota) return null;
  return `The share's files use ${formatBytes(used)}, but its quota is ${formatBytes(quota)}, so clients cannot store anything more.`;
}

function quotaNote(share: ShareRow): string {
  const warning = quotaWarning(share);
  const { name, recycle_bin: bin } = share;
  return warning === null ? "" : `\n${warning}${pendingBinAdvice(name, bin?.grace && bin.seconds)}\n`;
}

export function removedShareTable(shares: readonly RemovedShare[]): Table {
  return {
    header: ["NAME", "FILE SYSTEM", "USED"],
    rows: shares.map((share) => [share.name, share.fs, usedText(share)]),
  };
}

function clientFields(share: ShareRow): string[][] {
  const lists = share.endpoints.map(({ protocol }) => allowedClients(share, protocol).join(", ") || "all");
  if (new Set(lists).size === 1) return [["Clients", lists[0] ?? ""]];
  return share.endpoints.map(({ protocol }, at) => [`${protocol.toUpperCase()} clients`, lists[at] ?? ""]);
}

/** Who reaches the share's files, regardless of its users and clients. */
export function otherAccess({ direct_clients: keys = [], other_exports: exports = [] }: ShareRow): string[] {
  return [
    ...keys.map((name) => `the client ${name} can read and write without a password, with its Ceph key`),
    ...exports.map(
      ({ pseudo_path, clients, read_only }) =>
        `${clients.join(", ") || "everybody"} can ${read_only ? "read" : "read and write"} without a password, through the NFS export ${pseudo_path}`,
    ),
  ];
}

function directAccessNote(share: ShareRow): string {
  return otherAccess(share).length === 0
    ? ""
    : "\nTo see how to end the other access, run: microceph status\n";
}

/** An empty list means all clients. */
export function allowedClients(share: ShareRow, protocol: ShareEndpoint["protocol"]): readonly string[] {
  return share[`${protocol}_clients`];
}

/** A client in another network, or one without multicast DNS, cannot resolve a name that ends in `.local`. */
function addressNotes({ endpoints }: ShareRow): string {
  const notes = endpoints.flatMap(({ host_name: name, address }) =>
    name ? `If a client cannot resolve ${name}, use ${address} instead.\n` : [],
  );
  return [...new Set(notes)].join("");
}

function snapshotNote({ name, suggested_keep: keep }: ShareRow): string {
  if (keep === undefined) return "";
  const { text, command } = timeMachineAdvice(name, keep);
  return `\n${text} To keep fewer, run:\n  ${command}\n`;
}

function readOnlyNote({ name, writer, endpoints, all_users: allUsers }: ShareRow): string {
  if (writer === "both" || endpoints.some(({ protocol }) => protocol === writer)) return "";
  const users = writer === "smb" && allUsers ? " --all-users true" : "";
  return `\nNobody can change this share's files, because only ${writer.toUpperCase()} has write access, and it is turned off. To turn it on, run: microceph share set ${shellWord(name)} --${writer} true${users}\n`;
}

const failoverNeeds: Readonly<Record<FailoverNeed, string>> = {
  "second-member": "a second machine",
  "virtual-ip": "a virtual IP (`microceph enable ingress --vip auto`)",
  "usable-virtual-ip": "a virtual IP that clients can use (see `microceph status`)",
  "movable-gateway":
    "gateways that move with the virtual IP (see `microceph enable smb --help` and `microceph enable nfs --help`)",
  standby: "another member that is online and ready to take over (see `microceph explain ingress`)",
};

/** A member of 0.4.0 does not report what is missing. */
function failoverNote({ gateways_fail_over: failsOver, failover_needs: needs = [] }: ShareRow): string {
  if (failsOver) return "";
  const missing = needs.map((need) => failoverNeeds[need]).join(", and ");
  return `\nNo other host is ready to take over, so this share becomes unavailable if its gateway's host fails.${missing && ` For failover, the cluster needs ${missing}.`}\n`;
}

function aligned(fields: readonly (readonly string[])[], indent: string): string {
  return fields.map(([label, value]) => `${indent}${`${label}:`.padEnd(14)}${value}\n`).join("");
}

interface Connection {
  readonly system: string;
  /** An address to paste, or a command to run. */
  readonly text: string;
  readonly isCommand: boolean;
}

/** Pairs of a client system and what to enter there. */
export function connectionsTo(share: ShareRow, endpoint: ShareEndpoint): Connection[] {
  const { protocol, port } = endpoint;
  const address = endpoint.host_name ?? endpoint.address;
  if (address === null || port === null) return [];
  const { name } = share;
  if (protocol === "nfs")
    return [
      {
        system: "Linux (NFS)",
        text: mountCommand(`nfs://${hostPort(address, port)}`, `/${name}`),
        isCommand: true,
      },
      {
        system: "Docker",
        text: dockerVolumeCommand(endpoint.address ?? address, port, name),
        isCommand: true,
      },
    ];
  const isDefault = port === smbPort;
  const urlHost = isDefault ? hostPort(address, port).replace(/:\d+$/, "") : hostPort(address, port);
  // A UNC path cannot contain colons.
  const uncHost = address.includes(":") ? `${address.replaceAll(":", "-")}.ipv6-literal.net` : address;
  const unc = `\\\\${uncHost}\\${name}`;
  const user = share.smb_access?.toSorted((a, b) => b.access.localeCompare(a.access))[0]?.name ?? "USER";
  // Without `hard`, Linux reports an error once the server has been unreachable for ten seconds, as in a failover.
  const options = `username=${user},hard${isDefault ? "" : `,port=${port}`}`;
  return [
    {
      system: "Windows",
      text: isDefault ? unc : `net use * "${unc}" /TCPPORT:${port}`,
      isCommand: !isDefault,
    },
    { system: "macOS", text: `smb://${urlHost}/${encodeURIComponent(name)}`, isCommand: false },
    {
      system: "Linux",
      text: `mount -t cifs -o ${options} ${shellWord(`//${address}/${name}`)} /mnt`,
      isCommand: true,
    },
  ];
}

function protocolText({ protocol, read_only }: ShareEndpoint): string {
  return `${protocol.toUpperCase()}${read_only ? " (read only)" : ""}`;
}

export function offers({ endpoints }: ShareRow, wanted: "smb" | "nfs"): boolean {
  return endpoints.some(({ protocol }) => protocol === wanted);
}

/** The users who can open the share by SMB. A member of 0.4.0 does not report them. */
export function usersText({ smb_access: grants }: ShareRow): string {
  return grants === undefined ? "unknown" : grants.map(grantText).join(", ") || "nobody";
}

/** Pairs of a label and a setting that decides about the access of further users. */
export function accessRules(share: ShareRow): [string, string][] {
  const { all_users, users, read_only_users, denied_users = [] } = share;
  const isRestricted = share.endpoints.some(({ restriction }) => restriction !== undefined);
  const most = share.writer === "nfs" || isRestricted ? "read" : "write";
  const groups = [
    ...users.filter(isGroup).map((name) => grantText({ name, access: most })),
    ...read_only_users.filter(isGroup).map((name) => grantText({ name, access: "read" })),
  ];
  const rules: [string, string][] = [
    ["Groups", groups.join(", ")],
    ["Later users", all_users ? `can ${most === "read" ? "read" : "read and write"}` : ""],
    ["No access", denied_users.join(", ")],
  ];
  return rules.filter(([, text]) => text !== "");
}

function nobodyNote(share: ShareRow): string {
  if (!offers(share, "smb") || share.smb_access?.length !== 0) return "";
  return `\nNobody can open this share by SMB yet. Add a user if necessary, and give that user access:\n  microceph user add NAME\n  microceph share set ${shellWord(share.name)} --user NAME\n`;
}

function usedText({ used_bytes }: Pick<ShareRow, "used_bytes">): string {
  return used_bytes === null ? "unknown" : formatBytes(used_bytes);
}

function quotaText({ quota_bytes }: ShareRow): string {
  return quota_bytes === null ? "none" : formatBytes(quota_bytes);
}

function stateText({ endpoints }: ShareRow): string {
  const problems = endpoints.flatMap(({ protocol, problem, unconfirmed, restriction }) =>
    problem === null
      ? restriction === undefined
        ? []
        : `${protocol.toUpperCase()}: ${restriction}`
      : `${protocol.toUpperCase()}: ${unconfirmed === "applying" ? "applying changes" : problem}`,
  );
  if (endpoints.length === 0) return "offered by neither SMB nor NFS";
  return problems.join("; ") || "served";
}

/** The clients that a rename disconnects. The NFS gateway does not report which shares its clients have mounted. */
export function connectedClients(
  { name, hasNfs }: { readonly name: string; readonly hasNfs: boolean },
  sessions: readonly ShareSession[],
): string[] {
  const isOwn = (share: string): boolean => share.toLowerCase() === name.toLowerCase();
  const texts = sessions.flatMap(({ protocol, address, users, shares, open_files: files }) => {
    if (protocol === "nfs") return hasNfs ? `the NFS client ${address}, if it has mounted this share` : [];
    if (!shares.some(isOwn)) return [];
    const isWriting = files?.listed.some(({ share, writing }) => writing && isOwn(share));
    return `${users.join(" and ")} at ${address}${isWriting ? ", with files open for writing" : ""}`;
  });
  return [...new Set(texts)];
}
