import { resolve } from "node:path";
import type { DraftOf } from "#api/contract/endpoint.ts";
import { type CliCommand, command } from "#cli/command.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ImportPlan, importEndpoints } from "./contract.ts";
import {
  differenceLines,
  hasWork,
  nothingToDoText,
  outcomeText,
  planSentences,
  privacyWarning,
  type Question,
  questions,
} from "./import-text.ts";
import { isServer } from "./location.ts";
import { readCredentials } from "./read-credentials.ts";

export const commands: CliCommand[] = [
  command(
    "share import",
    "Copy files into a share, and verify them. The source is never changed, and a repeated import copies only the changes",
  )
    .argument("<name>", "share that receives the files")
    .argument(
      "[source]",
      "a directory, a disk such as /dev/sdb, smb://USER@HOST/SHARE, or ssh://USER@HOST/PATH (default: continue the last import that has failed)",
    )
    .option("--path <folder>", "import only this folder of the source")
    .option("--to <folder>", "folder in the share that receives the files (default: the top of the share)")
    .option(
      "--password-file <file>",
      "file with the user's password on the server, or a mount.cifs credentials file (default: prompt for the password, or read it from standard input)",
    )
    .option("--ssh-key-file <file>", "private key, without a passphrase, to use instead of a password")
    .option(
      "--quick",
      "in a repeated import, compare only sizes and times, which misses the changes that preserve both",
    )
    .option("--checksum", "compare the contents even when continuing an interrupted import")
    .option(
      "--move-deleted",
      "move the imported files that the source has deleted to a separate folder, unless they were changed in the share",
    )
    .option("--target <node>", "member that reads the source (default: this node)")
    .option("--yes", "accept the plan")
    .run(async (session, name, source, options) => {
      const { client, finish, format, io, printDetails, tell } = session;
      if (source === undefined && (options.path ?? options.to) !== undefined)
        throw new MicrocephError("USAGE", "--path and --to need a source");
      if (options.quick && options.checksum)
        throw new MicrocephError("USAGE", "--quick and --checksum contradict each other");
      const named =
        source === undefined
          ? await client.failedImport({ name })
          : { from: isServer(source) ? source : resolve(source), folder: options.path, to: options.to };
      let request: DraftOf<typeof importEndpoints.importShare> = {
        name,
        ...named,
        ...((options.checksum || options.quick) && { checksum: !options.quick }),
        ...(options.moveDeleted === true && { move_deleted: true }),
        ...(await readCredentials(session, named.from, options)),
      };
      const makePlan = async () => (await finish(await client.importShare(request))).result;
      let planned = await makePlan();
      for (const questionOf of options.yes ? [] : questions) {
        const choice = await ask(session, questionOf(planned.plan));
        if (choice === undefined) continue;
        request = { ...request, ...choice };
        planned = await makePlan();
      }
      if (!hasWork(planned.plan))
        return printDetails(planned, ({ plan }) => `${differencesText(plan)}${nothingToDoText(plan)}\n`);
      if (format === "table") tell(planned.plan, planText, io.stdout);
      else if (!options.yes) await printDetails(planned, () => "");
      if (!options.yes) await requireConsent(session);
      const { result } = await finish(await client.importShare({ ...request, consent: true }));
      await printDetails(result, ({ outcome }) =>
        outcome === null ? "" : `${differencesText(outcome)}${outcomeText(outcome, "\n")}\n`,
      );
    }),
];

function differencesText(result: Pick<ImportPlan, "differences">): string {
  const lines = differenceLines(result).map((line) => `  ${line}\n`);
  return lines.length === 0 ? "" : `Differences:\n${lines.join("")}`;
}

function planText(plan: ImportPlan): string {
  const steps = planSentences(plan).map((sentence) => `  ${sentence}\n`);
  const examples = plan.examples.map(({ path, reason }) => `    ${path} (${reason})\n`);
  return `Plan:\n${steps.join("")}${examples.join("")}${differencesText(plan)}${privacyWarning(plan)}\n`;
}

function questionText({ text, answers }: Question): string {
  return `${text}\n${answers.map(({ label }, index) => `  ${index + 1}. ${label}\n`).join("")}`;
}

/** A script gets the first answer. */
async function ask(
  { io, format, tell }: Session,
  question: Question | undefined,
): Promise<Question["answers"][number]["choice"]> {
  if (question === undefined || !io.isInteractive || format !== "table") return undefined;
  const { answers } = question;
  tell(question, questionText, io.stdout);
  const answer = answers[Number(await io.ask(`Your answer [1-${answers.length}]: `)) - 1];
  if (answer !== undefined) return answer.choice;
  throw new MicrocephError(
    "CONSENT_NEEDED",
    "the import has not started, because its question was not answered",
    {
      hint: "Run the command again, and type the number of an answer. Nothing was changed.",
    },
  );
}

async function requireConsent({ io, format }: Session): Promise<void> {
  const answer = io.isInteractive && format === "table" ? await io.ask("Start the import? [y/N] ") : null;
  if (/^y(?:es)?$/i.test(answer?.trim() ?? "")) return;
  throw new MicrocephError(
    "CONSENT_NEEDED",
    "the import has not started, because its plan was not accepted",
    {
      hint: "To accept the plan, run the command again with --yes. Nothing was changed.",
    },
  );
}
