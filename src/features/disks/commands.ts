import { type CliCommand, command } from "../../cli/command.ts";
import type { Session } from "../../cli/session.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { addCommand } from "./add-command.ts";
import { adoptCommand } from "./adopt-command.ts";
import { diskList, diskListText } from "./disk-lists.ts";
import { osdNumber } from "./osd-number.ts";
import { removeCommands } from "./remove-command.ts";

const osdCommand = (
  action: string,
  call: "restartOsd" | "stopOsd" | "startOsd" | "rotateOsdKey",
  text: string,
) =>
  command(`disk ${action}`, text)
    .argument("<osd>", "osd.N or N, on whichever node it is", osdNumber)
    .option("--target <node>", "its node (found by itself)")
    .run(async (session, osd, options) => {
      const client = session.client.withTarget(options.target ?? (await locationOf(session, osd)));
      const { result } = await session.finish(await client[call]({ osdid: osd }), client);
      const { warning } = (result ?? {}) as { readonly warning?: string };
      if (warning !== undefined) session.tell(warning, (text) => `Warning: ${text}\n`);
      await session.print({ osd, action }, () => "");
    });

export const commands: CliCommand[] = [
  command("disk", "Add disks to Ceph, list, restart, encrypt, replace and remove them"),

  addCommand,
  adoptCommand,
  ...removeCommands,

  // Where it is not supported it fails with the reason, as in MicroCeph.
  command("disk encryption-support", "Say whether this node can encrypt disks, or what is missing")
    .option("--target <node>", "node to ask (this one)")
    .run(async ({ client, format, print }) => {
      const support = await client.encryptionSupport();
      if (support.supported || format !== "table") {
        await print(support, () => "supported\n");
      }
      if (support.supported) return;
      throw new MicrocephError(
        "ENCRYPTION_UNSUPPORTED",
        `Encryption is not supported on this node: ${support.reason_unsupported}`,
      );
    }),

  command("disk list", "List the cluster's OSDs, the empty disks, and why the others are not available")
    .option("--json", "MicroCeph's JSON, the same as --format json")
    .option("--host-only", "only what is on this node")
    .option("--target <node>", "node whose empty disks come first (this one)")
    .run(async ({ client, print, printLine }, options) => {
      const [configured, inventory] = await Promise.all([client.disks(), client.diskInventory()]);
      const list = diskList(configured, inventory, options.hostOnly ?? false);
      if (options.json) printLine(list);
      else await print(list, diskListText);
    }),

  osdCommand("restart", "restartOsd", "Restart one OSD and wait until it is up"),
  osdCommand("stop", "stopOsd", "Stop one OSD; it stays stopped, also over a boot, until it is started"),
  osdCommand("start", "startOsd", "Start an OSD that was stopped and wait until it is up"),
  osdCommand("rotate-key", "rotateOsdKey", "Give an encrypted OSD another key, while it runs"),
];

async function locationOf(session: Session, osd: number): Promise<string> {
  const found = (await session.client.disks()).find((one) => one.osd === osd);
  if (found === undefined) throw new MicrocephError("NOT_FOUND", `there is no osd.${osd}`);
  return found.location;
}
