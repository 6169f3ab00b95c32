import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { FileSystem } from "#features/storage/file-systems/file-systems.ts";
import { waitUntil } from "#process/wait-until.ts";

/** Flushing a long journal to hard disks takes minutes. */
const tellMs = 600_000;
const scrubMs = 7 * 86_400_000;
const resultSchema = z.object({ return_code: z.int() });
const statusSchema = z.object({ status: z.string() });
const damageSchema = z.array(z.object({ path: z.string().default(""), ino: z.number().optional() }));

/** Scrubs the whole file system with repairs, and returns the paths that remain damaged. Throws CEPH_REFUSED. */
export async function scrubFileSystem(
  ceph: Pick<CephCommands, "run">,
  read: () => Promise<FileSystem>,
  signal: AbortSignal,
): Promise<string[]> {
  const activeServers = async () => (await read()).servers.filter(({ state }) => state === "up:active");
  const active = await activeServers();
  const [first] = active;
  const tell = async <T>(server: string, schema: z.ZodType<T>, ...command: string[]): Promise<T> => {
    const answer = await ceph.run(["tell", `mds.${server}`, ...command], { deadlineMs: tellMs, signal });
    return parseAnswer(command.join(" "), schema, answer);
  };
  const interrupted = (why: string): MicrocephError =>
    new MicrocephError("CEPH_REFUSED", `the scrub of the file system did not finish: ${why}`, {
      hint: "Run the command again.",
    });
  if (first === undefined) throw interrupted("no metadata server is active");
  const succeed = async (...command: string[]): Promise<void> => {
    const { return_code: code } = await tell(first.name, resultSchema, ...command);
    if (code !== 0) throw interrupted(`\`${command.join(" ")}\` returned ${code}`);
  };
  const isIdle = async (): Promise<true | undefined> => {
    const { status } = await tell(first.name, statusSchema, "scrub", "status");
    // A server that has restarted has forgotten the scrub, and is idle too.
    if ((await activeServers())[0]?.gid !== first.gid) throw interrupted("the metadata server has restarted");
    return status.startsWith("no active scrubs") || undefined;
  };
  const untilIdle = () =>
    waitUntil("the scrub to end", isIdle, { deadlineMs: scrubMs, intervalMs: 3_000, signal });

  // `~mdsdir` holds the files that are deleted, but still have hard links or snapshots.
  for (const path of ["/", "~mdsdir"]) {
    await untilIdle();
    await succeed("scrub", "start", path, "recursive,repair,force");
  }
  await untilIdle();
  // This writes the repairs, and everything else that so far exists only in the journal, to the directories.
  await succeed("flush", "journal");
  const damage = await Promise.all(active.map(({ name }) => tell(name, damageSchema, "damage", "ls")));
  return [...new Set(damage.flat().map(({ path, ino }) => path || `inode ${ino}`))];
}
