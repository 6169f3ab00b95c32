import { command } from "#cli/command.ts";
import { confirmOption, requireConfirmation } from "#cli/option-values.ts";
import { outlookText } from "#cli/render/outlook.ts";
import { line, warningLines } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isErrorCode } from "#errors/codes.ts";
import { MicrocephError, refuse } from "#errors/microceph-error.ts";
import { durationSeconds } from "#ids/duration.ts";
import type { DiskPlan } from "../contract.ts";
import { osdNumber } from "../osd-number.ts";
import { eraseFirstHint } from "../replacing/erase-first-hint.ts";

const dryRunOption = [
  "--dry-run",
  "run the checks and show the effect on each pool, without changing anything",
] as const;

const lossOption = [confirmOption, "with --force, agree to lose the data that has no other replica"] as const;

export const removeCommands = [
  command("disk remove", "Remove an OSD: move its data to other OSDs, then erase its disk in the background")
    .argument("<osd>", "the OSD, as osd.N or N; it can be on any node, even an offline one", osdNumber)
    .option("--force", "skip the safety checks, and remove the OSD without moving its data first")
    .option(...lossOption)
    .microcephFlag("--bypass-safety-checks", { force: true, yesIReallyMeanIt: true })
    .option(
      "--yes",
      "allow replicas to share a host if too few hosts would have OSDs, and accept that the cluster survives fewer failures",
    )
    .conflicts("prohibitCrushScaledown")
    .microcephFlag("--confirm-failure-domain-downgrade", { yes: true })
    .conflicts("prohibitCrushScaledown")
    .option(
      "--prohibit-crush-scaledown",
      "keep the failure domain even if too few hosts or racks remain; data then has fewer replicas than configured",
    )
    .preset(
      "--timeout <seconds>",
      "seconds to wait; the removal continues in the background afterwards",
      String,
      "1800",
    )
    .option("--cancel", "cancel a removal in progress and move the data back")
    .option(...dryRunOption)
    .conflicts("cancel")
    .run(async (session, osd, options) => {
      if (options.cancel) {
        const cancelled = await session.client.cancelDiskRemoval({ osdid: osd });
        return session.print(cancelled, () => `Cancelled the removal of osd.${osd}.\n`);
      }
      const seconds = durationSeconds(options.timeout) ?? Number(options.timeout);
      if (!Number.isInteger(seconds) || seconds < 1 || seconds > 7 * 86_400) {
        throw new MicrocephError(
          "USAGE",
          `--timeout must be a whole number of seconds, not "${options.timeout}"`,
        );
      }
      const request = {
        osdid: osd,
        bypass_safety_checks: confirmedForce(osd, options),
        confirm_crush_downgrade: options.yes,
        prohibit_crush_scaledown: options.prohibitCrushScaledown,
      };
      if (options.dryRun) return printPlan(session, await session.client.planDiskRemoval(request), "removed");
      const job = await session.client.removeDisk(request);
      if (session.format === "table") session.tell(`Removing osd.${osd}`, line);
      const { result } = await session.finishWithin(
        job,
        seconds,
        `the removal of osd.${osd} has not finished after ${seconds} s and continues in the background. To keep waiting: microceph disk remove ${osd}; to cancel: microceph disk remove ${osd} --cancel`,
      );
      await session.print(result, () => `Removed osd.${osd}\n`);
      if (result?.warnings) session.tell(result.warnings, warningLines);
    }),

  command(
    "disk replace",
    "Replace the disk of an OSD; unless the old disk has failed, it is erased only when the new disk has the data",
  )
    .argument(
      "<osd>",
      "the OSD, as osd.N or N; the command works even if the OSD's disk has failed",
      osdNumber,
    )
    .argument("<disk>", "the new block device, on the same node unless you give --target")
    .option(
      "--erase-first",
      "erase the old disk first, even if it works; the OSD keeps its ID and weight, and its data has one copy fewer until Ceph has rebuilt it",
    )
    .option("--add-first", "remove the old OSD last, even if its disk has failed")
    .conflicts("force")
    .conflicts("eraseFirst")
    .option("--wipe", "discard existing data on the new disk; it is lost, but is not overwritten")
    .option("--encrypt", "encrypt the new OSD (default: if the old OSD was encrypted)")
    .option("--without-encryption", "do not encrypt the new OSD, although the old one was encrypted")
    .conflicts("encrypt")
    .option(
      "--without-db",
      "keep the DB and the WAL on the new disk, although the old OSD had them on another device",
    )
    .option("--force", "skip the safety checks, and erase the old disk immediately")
    .option(...lossOption)
    .option(
      "--yes",
      "if the old disk is erased first, accept that some pools have no redundancy until Ceph has copied the data to the new disk; this affects pools with two replicas or one parity shard, and a move to another node that lowers the protection",
    )
    .option(...dryRunOption)
    .option("--target <node>", "node that has the new disk (default: the OSD's node)")
    .run(async (session, osd, path, options) => {
      const found = (await session.client.disks()).find((one) => one.osd === osd)?.location;
      const client = session.client.withTarget(options.target ?? found);
      const request = {
        osdid: osd,
        path,
        wipe: options.wipe,
        encrypt: options.encrypt,
        without_encryption: options.withoutEncryption,
        without_db: options.withoutDb,
        add_first: options.eraseFirst ? false : options.addFirst,
        bypass_safety_checks: confirmedForce(osd, options),
        confirm_no_redundancy: options.yes,
      };
      if (options.dryRun) return printPlan(session, await client.planDiskReplacement(request), "replaced");
      const { result } = await session.finish(await client.replaceDisk(request), client);
      const { warnings = [], unchanged, newOsd } = result ?? {};
      if (warnings.length > 0) session.tell(warnings, warningLines);
      if (newOsd !== undefined) {
        const text = `Replaced osd.${osd} with osd.${newOsd} on ${path}. No data depends on the old disk any more.\n`;
        return session.print({ osd, path, newOsd }, () => text);
      }
      await session.printDetails({ osd, path, ...(unchanged && { unchanged }) }, () =>
        unchanged
          ? `${session.headline("")} To erase and fill that disk again, first run: microceph disk stop ${osd}\n`
          : `Replaced the disk of osd.${osd} with ${path}; Ceph is copying the OSD's data to the new disk\n`,
      );
    }),
];

/** Throws DATA_LOSS_UNCONFIRMED. A dry run needs no confirmation. */
function confirmedForce(
  osd: number,
  { force, dryRun, yesIReallyMeanIt }: Partial<Record<"force" | "dryRun" | "yesIReallyMeanIt", true>>,
): true | undefined {
  if (force && !dryRun) {
    requireConfirmation(
      yesIReallyMeanIt,
      `with --force, the data that only osd.${osd} holds is lost; add --dry-run to see the effect on each pool`,
    );
  }
  return force;
}

/** A dry run ends with the error that the real command would end with. */
async function printPlan(
  session: Session,
  plan: DiskPlan & { readonly adds_first?: boolean | undefined },
  verb: "removed" | "replaced",
): Promise<void> {
  await session.print(plan, ({ osd, outlook, warnings, refused }) => {
    const verdict = refused ? "" : `osd.${osd} can be ${verb}. Dry run: nothing was changed.\n`;
    return `${outlookText(outlook)}${warningLines(warnings)}${verdict}`;
  });
  const { osd, refused, adds_first: addsFirst } = plan;
  if (refused && addsFirst && isErrorCode(refused.code))
    throw new MicrocephError(refused.code, refused.message, { hint: eraseFirstHint(osd) });
  refuse(refused);
}
