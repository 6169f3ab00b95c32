import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { type CliCommand, command } from "#cli/command.ts";
import { counted, line, moment } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { shortBuild } from "#version/build-text.ts";
import type { UpdateOffer, UpdateWindow } from "./contract.ts";
import { newsText } from "./news-text.ts";
import { requireDebianPackage } from "./other-installations.ts";
import { weekdays, windowText } from "./window-text.ts";

export const commands: CliCommand[] = [
  command("update", "Find new releases of MicroCeph Mesh, and install them on one member at a time"),

  command(
    "update check",
    "Check the configured repository for a new release now; the cluster also checks daily",
  )
    .option(
      "--download",
      "also copy the release to the online members without installing it, so that you can remove the repository's disk",
    )
    .run(async (session, { download }) => {
      await requireDebianPackage(session);
      await session.printResult(session.client.checkForUpdate({ download }), availabilityText);
    }),

  command(
    "update channel",
    "Show or change where updates come from, and when they are installed automatically",
  )
    .argument(
      "[channel]",
      "the channel to follow (default: stable). A release reaches edge first, and then candidate. Changing the channel never installs an older release",
      ["stable", "candidate", "edge"],
    )
    .option(
      "--source <location>",
      "the repository's URL, or its directory below /mnt, /media or /srv on any one member, or 'none' to remove the repository and its key. Without a repository, the cluster contacts no server",
    )
    .option(
      "--key <file>",
      "the public key that must have signed each release: the file microceph-mesh.gpg of the repository. Whoever has the private key can run code on all members",
    )
    .option(
      "--window <time>",
      "install updates automatically once a week, starting at a time such as 'Sun 03:00', or 'none' to install updates only on request (the default)",
      readWindow,
    )
    .option("--time-zone <zone>", "the window's time zone, such as Europe/Berlin (default: this machine's)")
    .option(
      "--reboots <answer>",
      "whether the window also installs the operating system's updates, and reboots the hosts that need it, one at a time (default: no)",
      ["yes", "no"],
    )
    .run(async (session, channel, options) => {
      const { client } = session;
      await requireDebianPackage(session);
      let offer = await client.updateOffer();
      const window = changedWindow(offer.window, options);
      if (options.source !== undefined || options.key !== undefined) {
        const key = options.key === undefined ? undefined : await readKey(options.key);
        offer = await client.setUpdateSource({ source: locationOf(options.source), key });
      }
      if (channel !== undefined || window !== undefined)
        offer = await client.setUpdatePolicy({ channel, window });
      await session.printDetails(offer, (clean) => settingsText(clean) + availabilityText(clean));
    }),

  command(
    "update hold",
    "Refuse all updates, and stop announcing them, until `update unhold`. Reboots and apt are not affected",
  ).run((session) => setHold(session, true)),

  command("update unhold", "Allow and announce updates again").run((session) => setHold(session, false)),
];

async function setHold(session: Session, isHeld: boolean): Promise<void> {
  await requireDebianPackage(session);
  await session.printDetails(session.client.setUpdatePolicy({ isHeld }), (offer) =>
    isHeld ? holdText : line("Updates are allowed.") + availabilityText(offer),
  );
}

type WeeklyTime = Pick<UpdateWindow, "weekday" | "minute">;

function readWindow(text: string): WeeklyTime | "none" {
  if (text === "none") return text;
  const [, day = "?", hour, minute] = /^([a-z]{3,})[ ,]+([01]?\d|2[0-3]):([0-5]\d)$/i.exec(text) ?? [];
  const weekday = weekdays.findIndex((name) => name.toLowerCase().startsWith(day.toLowerCase()));
  if (weekday >= 0) return { weekday, minute: Number(hour) * 60 + Number(minute) };
  throw new MicrocephError(
    "USAGE",
    `--window takes a day and a time such as 'Sun 03:00', or 'none', but not '${text}'`,
  );
}

/** Undefined if the options do not change the window. */
function changedWindow(
  present: UpdateWindow | null,
  { window, timeZone, reboots }: { window?: WeeklyTime | "none"; timeZone?: string; reboots?: "yes" | "no" },
): UpdateWindow | null | undefined {
  if (window === undefined && timeZone === undefined && reboots === undefined) return undefined;
  if (window === "none") return null;
  const time = window ?? present;
  if (time === null) {
    throw new MicrocephError(
      "USAGE",
      "--reboots and --time-zone describe the weekly window, but none is set",
      {
        hint: "Add --window with a day and a time, such as --window 'Sun 03:00'.",
      },
    );
  }
  return {
    ...time,
    timeZone: timeZone ?? present?.timeZone ?? new Intl.DateTimeFormat().resolvedOptions().timeZone,
    reboots: reboots === undefined ? (present?.reboots ?? false) : reboots === "yes",
  };
}

function locationOf(source: string | undefined): string | null | undefined {
  if (source === "none") return null;
  return source === undefined || source === "" || source.includes("://") ? source : resolve(source);
}

function readKey(file: string): Promise<string> {
  return readFile(file, "base64").catch((error: unknown) => {
    throw new MicrocephError("USAGE", `cannot read the key ${file}: ${messageOf(error)}`);
  });
}

const holdText = line("Updates are on hold. To allow them, run: microceph update unhold");

function settingsText({ source, keyHash, channel, window, checkedAt }: UpdateOffer): string {
  const fields = {
    "Channel:": channel,
    "Repository:": source ?? "none",
    ...(keyHash !== null && { "Key (SHA-256):": keyHash }),
    "Automatic updates:": window === null ? "off" : windowText(window),
    ...(checkedAt !== null && { "Last successful check:": `${moment(checkedAt)} UTC` }),
  };
  return Object.entries(fields)
    .map(([title, value]) => line(`${title.padEnd(23)}${value}`))
    .join("");
}

function availabilityText(offer: UpdateOffer): string {
  const failure = offer.checkError === null ? "" : line(`Warning: ${offer.checkError}`);
  const news = offer.available === null ? "" : newsText(offer.available.build);
  return failure + line(availability(offer)) + news + (offer.isHeld ? holdText : "");
}

function availability({ source, channel, checkedAt, available, isHeld }: UpdateOffer): string {
  if (source === null) return "To get updates, run: microceph update channel --source URL --key FILE";
  if (available === null) {
    return checkedAt === null
      ? "To check the repository now, run: microceph update check"
      : `The check at ${moment(checkedAt)} UTC found no update for this cluster in the channel ${channel}.`;
  }
  const { build, ceph, securityFixes } = available;
  const fixes = securityFixes === 0 ? "" : ` It fixes ${counted(securityFixes, "security problem")}.`;
  return `Version ${shortBuild(build)}, with Ceph ${ceph}, is available.${fixes}${isHeld ? "" : " To install it, run: microceph update run"}`;
}
