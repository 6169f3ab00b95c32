// Turns the source that the owner has named into one that a job can open again, also after a reboot.

import { createHash } from "node:crypto";
import { readFile, realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { findDevice } from "#ceph/disks/device-guard.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { tagsOf } from "#features/protection/backup/disks/disk-contents.ts";
import { unusedDeviceWith } from "#features/protection/backup/disks/disk-mounts.ts";
import { say, withCommand } from "#health/text.ts";
import { hostPort } from "#ids/host-port.ts";
import { isInstalled } from "#process/is-installed.ts";
import { runProgram } from "#process/run-program.ts";
import { requireSnapMounts } from "#process/snap.ts";
import type { ImportRequest } from "./contract.ts";
import { namesIn, parseLocation } from "./location.ts";

const names = z.array(z.string());
const serverSource = z.object({
  kind: z.enum(["smb", "ssh"]),
  host: z.string(),
  port: z.int(),
  user: z.string(),
  /** The share, `/`, or nothing for the SSH user's home directory. */
  root: z.string(),
  folder: names,
});
export const importSource = z.union([
  serverSource,
  z.object({ kind: z.literal("directory"), path: z.string(), folder: names }),
  // A disk can have another device name after a reboot.
  z.object({ kind: z.literal("disk"), uuid: z.string(), type: z.string(), folder: names }),
]);
export type ImportSource = z.output<typeof importSource>;
type ServerSource = z.output<typeof serverSource>;

export const credentials = z.object({ password: z.string().optional(), sshKey: z.string().optional() });
export type Credentials = z.output<typeof credentials>;

/** A disk from Windows or a Mac has such small partitions for booting and recovery. */
const bootPartitionBytes = 2 * 1024 ** 3;
/** Linux shows the compressed files of HFS+ as empty, so that format is not among these. */
const readableTypes = ["ext2", "ext3", "ext4", "xfs", "btrfs", "exfat", "ntfs", "vfat"];

export function digestOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 16);
}

/** Names the source in messages, without any folder, because viewers may not learn the names of users' files. */
export function sourceTitle(source: ImportSource): string {
  return "host" in source ? `the ${source.kind.toUpperCase()} server ${source.host}` : `the ${source.kind}`;
}

/** The source's address, without the folder. `imports/recognition.py` distinguishes the sources at one address. */
export function identityOf(source: ImportSource): string {
  if (source.kind === "disk") return source.uuid;
  if (source.kind === "directory") return source.path;
  const root = source.kind === "smb" ? source.root.toLowerCase() : source.root || `~${source.user}`;
  return `${source.kind}://${hostPort(source.host, source.port)}/${root}`;
}

/** The text that names the source again. Only a server's address includes the folder. Throws IMPORT_SOURCE_FAILED. */
export async function addressOf(source: ImportSource): Promise<string> {
  if (source.kind === "directory") return source.path;
  if (source.kind === "disk") return deviceOf(source.uuid);
  const { kind, user, host, port, root, folder } = source;
  const path = [...(root === "/" ? [] : [root || "~"]), ...folder].map(encodeURIComponent).join("/");
  const login = kind === "smb" && user === "guest" ? "" : `${encodeURIComponent(user)}@`;
  return `${kind}://${login}${hostPort(host, port)}/${path}`;
}

async function deviceOf(uuid: string): Promise<string> {
  const device = await unusedDeviceWith(uuid, undefined).catch((error: unknown) => {
    throw failure(messageOf(error));
  });
  return device.path;
}

function failure(message: string, hint?: string): MicrocephError {
  return new MicrocephError("IMPORT_SOURCE_FAILED", message, hint === undefined ? {} : { hint });
}

/** Throws USAGE, NOT_FOUND, MISSING_PROGRAM, IMPORT_SOURCE_FAILED. */
export async function resolveSource(request: ImportRequest, node: string): Promise<ImportSource> {
  const location = parseLocation(request.from);
  const folder = namesIn(request.folder);
  if ("path" in location) {
    if ((request.user ?? request.password ?? request.ssh_key) !== undefined)
      throw new MicrocephError("USAGE", "a user, a password and an SSH key apply only to a server");
    if (location.kind === "disk") return { kind: "disk", ...(await fileSystemOn(location.path)), folder };
    const path = await realpath(location.path).catch(() => null);
    if (path !== null && (await stat(path)).isDirectory()) return { kind: "directory", path, folder };
    throw new MicrocephError("NOT_FOUND", `${location.path} is not a directory on ${node}`, {
      hint: "Run the command on the member that has the directory.",
    });
  }
  const { kind, host, port, isInHome } = location;
  const user = request.user ?? location.user ?? (kind === "smb" ? "guest" : undefined);
  if (user === undefined)
    throw new MicrocephError("USAGE", "an import by SSH needs the name of a user on the server");
  if (kind === "smb" && request.ssh_key !== undefined)
    throw new MicrocephError("USAGE", "an SSH key applies only to SSH");
  requirePrograms(kind, node);
  const [share = "", ...below] = location.names;
  const start =
    kind === "smb" ? { root: share, below } : { root: isInHome ? "" : "/", below: location.names };
  return { kind, host, port, user, root: start.root, folder: [...start.below, ...folder] };
}

function requirePrograms(kind: ServerSource["kind"], node: string): void {
  const packages = { rclone: "rclone", ...(kind === "ssh" && { ssh: "openssh-client" }) };
  const missing = Object.entries(packages).flatMap(([program, name]) => (isInstalled(program) ? [] : name));
  if (missing.length === 0) return;
  throw new MicrocephError(
    "MISSING_PROGRAM",
    `an import from a server needs ${missing.join(" and ")} on ${node}`,
    {
      hint: `On that member, run: apt-get install ${missing.join(" ")}`,
    },
  );
}

/** The file system on a partition, or on the one large partition of a disk. */
async function fileSystemOn(path: string): Promise<{ uuid: string; type: string }> {
  await requireSnapMounts(["removable-media"]);
  const devices = await listBlockDevices();
  const named = await findDevice(path, devices);
  const partitions = devices.filter(({ name }) => named.partitions.includes(name));
  const [device = named, ...others] = partitions.sort((a, b) => b.bytes - a.bytes);
  const large = others.filter(({ bytes }) => bytes > bootPartitionBytes);
  if (large.length > 0) {
    const paths = [device, ...large].map((one) => one.path).join(", ");
    throw new MicrocephError("USAGE", `${named.path} has several large partitions: ${paths}`, {
      hint: say`import each of them${withCommand("open", { words: ["share", "import", "NAME", "PARTITION"] })}`,
    });
  }
  const { TYPE: type = "", UUID: uuid = "" } = await tagsOf(device);
  if (!readableTypes.includes(type) || !/^[\da-f-]+$/i.test(uuid)) {
    throw failure(
      `${device.path} has ${type === "" ? "no file system" : `the format ${type}`}, which an import cannot read`,
      "Mount the disk yourself, and import its directory.",
    );
  }
  await unusedDeviceWith(uuid, device).catch((error: unknown) => {
    throw failure(messageOf(error), "If the disk is mounted, unmount it, or import its directory instead.");
  });
  return { uuid, type };
}

/** The source as `imports/tasks.py` opens it. Throws IMPORT_SOURCE_FAILED. */
export async function openingOf(
  source: ImportSource,
  secrets: Credentials,
  directories: { readonly run: string; readonly state: string },
  signal: AbortSignal,
): Promise<object> {
  if (source.kind === "directory") return source;
  if (source.kind === "disk")
    return { ...source, device: await deviceOf(source.uuid), mountPoint: join(directories.run, "import") };
  if (source.kind === "ssh")
    return { ...source, ...secrets, ...(await hostKeyOf(source, directories.state, signal)) };
  const [user = "", domain = "WORKGROUP"] = source.user.split("\\").reverse();
  return { ...source, ...secrets, user, domain };
}

export function knownHostsFile({ host, port }: ServerSource, directory: string): string {
  return join(directory, `host-key-${host}-${port}`);
}

/** The server's key is recorded at the first contact, as OpenSSH does. rclone can only check a recorded key. */
async function hostKeyOf(server: ServerSource, directory: string, signal: AbortSignal): Promise<object> {
  const knownHosts = knownHostsFile(server, directory);
  const recordedType = async (): Promise<string | undefined> =>
    (await readFile(knownHosts, "utf8").catch(() => "")).split(" ")[1];
  let complaint = "";
  if ((await recordedType()) === undefined) {
    const options = [
      `UserKnownHostsFile="${knownHosts}"`,
      "GlobalKnownHostsFile=/dev/null",
      "StrictHostKeyChecking=accept-new",
      "HostKeyAlgorithms=+ssh-rsa",
      "PreferredAuthentications=none",
      "BatchMode=yes",
      "ConnectTimeout=15",
    ].flatMap((option) => ["-o", option]);
    const ssh = [
      "ssh",
      "-F",
      "/dev/null",
      ...options,
      "-p",
      String(server.port),
      "-l",
      server.user,
      "--",
      server.host,
      "true",
    ];
    const call = { deadlineMs: 60_000, okCodes: [0, 255], signal };
    complaint = (await runProgram("setpriv", ["--pdeathsig", "KILL", ...ssh], call)).stderr;
  }
  const type = await recordedType();
  if (type === undefined) throw failure(`cannot reach ${sourceTitle(server)}: ${complaint.trim()}`);
  return { knownHosts, hostKeyAlgorithms: type === "ssh-rsa" ? "rsa-sha2-512 rsa-sha2-256 ssh-rsa" : type };
}
