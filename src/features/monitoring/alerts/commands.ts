import { type CliCommand, command } from "#cli/command.ts";
import { parseDuration } from "#cli/duration.ts";
import type { CliIo } from "#cli/io.ts";
import type { Table } from "#cli/render/table.ts";
import { line, moment, warningLines } from "#cli/render/words.ts";
import { asTyped } from "#cli/secret-input.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { AlertStatus, ChannelKind, ChannelStatus, Destination, TestResult } from "./contract.ts";

type ChannelOptions = Partial<Record<ChannelKind | "smtp" | "from", string>>;

const kinds: readonly ChannelKind[] = ["ntfy", "gotify", "webhook", "mail", "heartbeat"];

export const commands: CliCommand[] = [
  command("alert", "Get a message when something breaks, gets worse or is resolved"),

  command("alert add", "Add a channel; write - instead of a URL to read the URL from standard input")
    .argument("<name>", "name of the channel, such as phone")
    .option("--ntfy <url>", "publish to an ntfy topic: https://HOST/TOPIC")
    .option("--gotify <url>", "publish to a Gotify application: https://HOST/message?token=TOKEN")
    .option("--webhook <url>", "POST each message as JSON")
    .option("--mail <address>", "send mail to this address; requires --smtp")
    .option("--smtp <url>", "mail server: smtp://USER:PASSWORD@HOST:587 or smtps://USER:PASSWORD@HOST")
    .option("--from <address>", "sender of the mail (default: the SMTP user, or the recipient)")
    .option(
      "--heartbeat <url>",
      "request this URL every minute, so that an outside monitoring service can alert you when the requests stop",
    )
    .run(async ({ client, io, printDetails }, name, options) => {
      const destination = await destinationOf(options, io);
      await printDetails(client.addAlertChannel({ name, ...destination }), addedText);
    }),

  command("alert list", "List the channels and their last deliveries").list(
    async ({ client, print, tell }) => {
      const status = await client.alertChannels();
      await print(status, channelTable);
      tell(status, ({ silencedUntil }) => (silencedUntil === null ? "" : silenceText({ silencedUntil })));
    },
  ),

  command("alert remove", "Remove a channel")
    .argument("<name>", "name of the channel")
    .run(({ client, print }, name) =>
      print(client.removeAlertChannel({ name }), (removed) => `Removed the alert channel ${removed.name}.\n`),
    ),

  command("alert test", "Send a test message from this node")
    .argument("[name]", "name of the channel (default: all channels)")
    .run(({ client, printDetails }, name) =>
      printDetails(client.testAlertChannels({ name }), (results) => results.map(resultLine).join("")),
    ),

  command(
    "alert silence",
    "Silence all alerts for a time; incidents that outlast the silence are reported when it ends",
  )
    .argument("<duration>", "length of the silence, such as 30m, 2h or 7d, or off to end it")
    .run(({ client, print }, duration) =>
      print(client.silenceAlerts({ seconds: duration === "off" ? 0 : parseDuration(duration) }), silenceText),
    ),
];

async function destinationOf(options: ChannelOptions, io: Pick<CliIo, "ask">): Promise<Destination> {
  const { mail, smtp, from } = options;
  const [kind, ...others] = kinds.filter((one) => options[one] !== undefined);
  if (kind === undefined || others.length > 0) {
    throw new MicrocephError("USAGE", `give exactly one of ${kinds.map((one) => `--${one}`).join(", ")}`);
  }
  if (kind !== "mail" && (smtp ?? from) !== undefined) {
    throw new MicrocephError("USAGE", "--smtp and --from work only with --mail");
  }
  const given = kind === "mail" ? smtp : options[kind];
  if (given === undefined) {
    throw new MicrocephError(
      "USAGE",
      "--mail requires a mail server: add --smtp smtp://USER:PASSWORD@HOST:587",
    );
  }
  const url = given === "-" ? ((await io.ask("URL: ")) ?? "") : given;
  return { kind, url: asTyped(url.trim(), "URL"), to: mail, from };
}

function addedText({ name, kind, target, missingOn }: ChannelStatus): string {
  const warnings = missingOn.map((node) => `${node} has not received the channel yet.`);
  return `The ${kind} channel ${name} (${target}) is set up. To try it, run: microceph alert test ${name}\n${warningLines(warnings)}`;
}

function resultLine({ name, error }: TestResult): string {
  return line(`${name}: ${error ?? "the server accepted the test message"}`);
}

function silenceText({ silencedUntil }: Pick<AlertStatus, "silencedUntil">): string {
  return line(
    silencedUntil === null ? "Alerts are on." : `Alerts are silenced until ${moment(silencedUntil)} UTC.`,
  );
}

function channelTable({ channels }: AlertStatus): Table {
  return {
    header: ["NAME", "KIND", "TARGET", "LAST ATTEMPT (UTC)", "STATE"],
    rows: channels.map((channel) => {
      const { name, kind, target, lastAttempt } = channel;
      const last = lastAttempt === null ? "" : `${moment(lastAttempt.at)} by ${lastAttempt.node}`;
      return [name, kind, target, last, stateOf(channel)];
    }),
  };
}

function stateOf({ lastAttempt, waiting, missingOn }: ChannelStatus): string {
  return [
    lastAttempt === null ? "not used yet" : (lastAttempt.error ?? "delivered"),
    ...(waiting === 0 ? [] : [`${waiting} waiting`]),
    ...(missingOn.length === 0 ? [] : [`URL missing on ${missingOn.join(", ")}`]),
  ].join("; ");
}
