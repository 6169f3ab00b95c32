import { command } from "../../cli/command.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { osdNumber } from "./osd-number.ts";

export const removeCommands = [
  command(
    "disk remove",
    "Take an OSD out of Ceph: its data moves to the others first, then its disk is emptied",
  )
    .argument("<osd>", "osd.N or N, on whichever node it is, also when that node is dead", osdNumber)
    .option("--bypass-safety-checks", "remove it at once, whatever it holds: what only it has is lost")
    .option(
      "--confirm-failure-domain-downgrade",
      "let copies share a host when too few hosts or racks have OSDs without it",
    )
    .conflicts("prohibitCrushScaledown")
    .option("--prohibit-crush-scaledown", "keep the failure domain then, with fewer copies than configured")
    .preset("--timeout <seconds>", "how long to wait here; the removal goes on all the same", String, "1800")
    .option("--cancel", "call a removal off: the OSD gets its data back")
    .run(async (session, osd, options) => {
      if (options.cancel) {
        const cancelled = await session.client.cancelDiskRemoval({ osdid: osd });
        return session.print(cancelled, () => `osd.${osd} stays.\n`);
      }
      const seconds = Number(options.timeout);
      if (!Number.isInteger(seconds) || seconds < 1 || seconds > 7 * 86_400) {
        throw new MicrocephError("USAGE", `--timeout takes whole seconds, not "${options.timeout}"`);
      }
      const job = await session.client.removeDisk({
        osdid: osd,
        bypass_safety_checks: options.bypassSafetyChecks,
        confirm_crush_downgrade: options.confirmFailureDomainDowngrade,
        prohibit_crush_scaledown: options.prohibitCrushScaledown,
      });
      const { result } = await session.finishWithin(
        job,
        seconds,
        `osd.${osd} is not removed after ${seconds} s; the removal goes on. To wait on: microceph disk remove ${osd}; to call it off: microceph disk remove ${osd} --cancel`,
      );
      await session.print(result as { cleaned?: boolean } | null, (clean) =>
        clean?.cleaned
          ? `Removed osd.${osd}\n`
          : `Removed osd.${osd}; its host does not answer and empties the disk when it comes back\n`,
      );
    }),

  command(
    "disk replace",
    "Give an OSD another disk: it keeps its number and its weight, and its data is copied once",
  )
    .argument("<osd>", "osd.N or N, also when its disk is dead", osdNumber)
    .argument("<disk>", "the new disk, a block device of the same node")
    .option("--wipe", "erase what is on the new disk")
    .option("--encrypt", "encrypt the OSD")
    .option("--bypass-safety-checks", "at once, whatever the old one holds: what only it has is lost")
    .option("--target <node>", "node of the new disk (the OSD's)")
    .run(async (session, osd, path, options) => {
      const found = (await session.client.disks()).find((one) => one.osd === osd)?.location;
      const client = session.client.withTarget(options.target ?? found);
      const job = await client.replaceDisk({
        osdid: osd,
        path,
        wipe: options.wipe,
        encrypt: options.encrypt,
        bypass_safety_checks: options.bypassSafetyChecks,
      });
      await session.finish(job, client);
      await session.print(
        { osd, path },
        () => `Replaced the disk of osd.${osd} by ${path}; its data is copied back\n`,
      );
    }),
];
