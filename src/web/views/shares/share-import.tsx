import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { PageInput } from "#features/admin/page-server/page-calls.ts";
import type { ImportPlan, ImportResult } from "#features/lifecycle/share-import/contract.ts";
import {
  differenceLines,
  hasWork,
  nothingToDoText,
  outcomeText,
  planSentences,
  privacyWarning,
  type Question,
  questions,
} from "#features/lifecycle/share-import/import-text.ts";
import { isServer } from "#features/lifecycle/share-import/location.ts";
import { call, Refusal } from "../../api.ts";
import { change } from "../../change.ts";
import type { Report } from "../../hooks.ts";
import { Dialog } from "../../kit/dialog.tsx";
import { Shown } from "../../kit/feedback.tsx";
import { Check, Choice, Field, type Fields } from "../../kit/form.tsx";
import { type Ending, FormDialog } from "../../kit/form-dialog.tsx";
import { Notice } from "../../kit/layout.tsx";
import { diskOption, useUnusedDisks } from "../backups/backups-disk.tsx";

type Kind = "smb" | "ssh" | "disk";
type Request = PageInput<"importShare">;

const kinds = [
  { value: "smb", label: "A shared folder of another NAS or computer (SMB)" },
  { value: "ssh", label: "A server with SSH" },
  { value: "disk", label: "A disk that is connected to a node" },
] as const;
const addressHints = {
  smb: "The address that Windows or macOS uses, such as \\\\old-nas\\photos or smb://192.0.2.5/photos.",
  ssh: "The server and the directory, such as old-nas:/mnt/tank/photos.",
} as const;

async function run(request: Request, node: string | undefined, report: Report): Promise<ImportResult> {
  return (await change("importShare", request, { on: node, report })).result;
}

async function showPlan(
  request: Request,
  node: string | undefined,
  report: Report,
  answered = 0,
): Promise<VNode> {
  return nextStep({ plan: (await run(request, node, report)).plan, request, node }, answered);
}

/** `answered` counts the questions that the owner has already passed. */
function nextStep(planned: PlanProps, answered: number): VNode {
  const { plan, request, node } = planned;
  const questionOf = questions[answered];
  if (questionOf === undefined)
    return hasWork(plan) ? (
      <AcceptPlan {...planned} />
    ) : (
      <Result name={request.name} result={plan} text={nothingToDoText(plan)} />
    );
  const question = questionOf(plan);
  if (question === undefined) return nextStep(planned, answered + 1);
  const onAnswer = async (index: number, report: Report): Promise<VNode> => {
    const choice = question.answers[index]?.choice;
    return choice
      ? showPlan({ ...request, ...choice }, node, report, answered + 1)
      : nextStep(planned, answered + 1);
  };
  return <Ask key={answered} name={request.name} question={question} onAnswer={onAnswer} />;
}

interface AskProps {
  readonly name: string;
  readonly question: Question;
  readonly onAnswer: (index: number, report: Report) => Promise<VNode>;
}

function Ask({ name, question, onAnswer }: AskProps): VNode {
  const [answer, setAnswer] = useState<string>();
  const options = question.answers.map(({ label }, index) => ({ value: String(index), label }));
  return (
    <FormDialog
      title={`Import files into ${name}`}
      submit="Show the plan"
      ready={answer !== undefined}
      onSubmit={(_, report) => onAnswer(Number(answer), report)}
    >
      <Choice label={question.text} name="answer" options={options} value={answer} onChange={setAnswer} />
    </FormDialog>
  );
}

export function RepeatImport({ name, node }: { readonly name: string; readonly node: string }): VNode {
  const makePlan = async (fields: Fields, report: Report): Promise<Ending> => {
    const failed = await call("failedImport", { name }, node);
    const password = isServer(failed.from) ? fields.raw("password") : "";
    return showPlan({ name, ...failed, ...(password !== "" && { password }) }, node, report);
  };
  return (
    <FormDialog title={`Continue the import into ${name}`} submit="Show the plan" onSubmit={makePlan}>
      <Field
        label="Password"
        name="password"
        type="password"
        optional
        hint="The password on the server, if the source needs one."
      />
    </FormDialog>
  );
}

export function ImportFiles({ name }: { readonly name: string }): VNode {
  const [kind, setKind] = useState<Kind>("smb");
  const [diskKey, setDiskKey] = useState<string>();
  const disks = useUnusedDisks(kind === "disk");
  const disk = kind === "disk" ? disks.value?.disks.find(({ key }) => key === diskKey) : undefined;
  const makePlan = async (fields: Fields, report: Report): Promise<Ending> => {
    const [address, user] = [fields.text("address"), fields.text("user")];
    if (disk === undefined && !isServer(address) && kind === "ssh")
      throw Refusal.at("address", "write the address as SERVER:/DIRECTORY");
    const request = {
      name,
      from: disk?.path ?? (isServer(address) ? address : `\\\\${address}`),
      folder: fields.text("folder"),
      to: fields.text("to"),
      ...(fields.checked("move_deleted") && { move_deleted: true }),
      ...(user !== "" && { user }),
      ...(fields.raw("password") !== "" && { password: fields.raw("password") }),
    };
    return showPlan(request, disk?.nodeId, report);
  };
  return (
    <FormDialog
      title={`Import files into ${name}`}
      submit="Show the plan"
      ready={kind !== "disk" || disk !== undefined}
      onSubmit={makePlan}
    >
      <p class="quiet">
        The source is never changed. If you import it again later, only the changes are copied.
      </p>
      <Choice label="Source" name="kind" options={kinds} value={kind} onChange={setKind} />
      {kind === "disk" ? (
        <>
          <Shown answer={disks}>
            {({ disks: all }) => {
              const options = all.filter(({ contents }) => contents !== null).map(diskOption);
              return options.length === 0 ? (
                <Notice tone="info">
                  No unused disk with files was found. Connect one to a node, and it appears here.
                </Notice>
              ) : (
                <Choice label="Disk" name="disk" options={options} value={diskKey} onChange={setDiskKey} />
              );
            }}
          </Shown>
          <Field
            label="Folder on the disk"
            name="folder"
            optional
            hint="By default, the whole disk is imported."
          />
        </>
      ) : (
        <>
          <Field label="Address" name="address" sends="from" hint={addressHints[kind]} />
          <div class="field-pairs">
            <Field label="User on the server" name="user" optional={kind === "smb"} />
            <Field label="Password" name="password" type="password" optional={kind === "smb"} />
          </div>
        </>
      )}
      <Field
        label="Folder in the share"
        name="to"
        optional
        hint="By default, the files arrive at the top of the share."
      />
      <Check
        name="move_deleted"
        label="Move aside imported files that were deleted from the original"
        hint="Choose this for the last pass. Like --move-deleted, it deletes nothing, and files that were changed in the share stay."
      />
    </FormDialog>
  );
}

function differencesOf(result: Pick<ImportPlan, "differences">): VNode[] {
  return differenceLines(result).map((line) => <small key={line}>{line}</small>);
}

interface ResultProps {
  readonly name: string;
  readonly result: Pick<ImportPlan, "differences">;
  readonly text: string | null;
}

function Result({ name, result, text }: ResultProps): VNode {
  return (
    <Dialog title={`Import files into ${name}`}>
      {differencesOf(result)}
      <p>{text}</p>
    </Dialog>
  );
}

interface PlanProps {
  readonly plan: ImportPlan;
  readonly request: Request;
  readonly node: string | undefined;
}

function AcceptPlan({ plan, request, node }: PlanProps): VNode {
  const title = `Import files into ${request.name}`;
  const start = async (_: Fields, report: Report): Promise<Ending> => {
    const { outcome } = await run({ ...request, consent: true }, node, report);
    return <Result name={request.name} result={outcome ?? plan} text={outcome && outcomeText(outcome)} />;
  };
  return (
    <FormDialog title={title} submit="Start the import" onSubmit={start}>
      {planSentences(plan).map((sentence) => (
        <p key={sentence}>{sentence}</p>
      ))}
      {plan.examples.map(({ path, reason }) => (
        <small key={path}>
          {path} ({reason})
        </small>
      ))}
      {differencesOf(plan)}
      <Notice tone="warning">{privacyWarning(plan)}</Notice>
      <p class="quiet">The import continues if you close this page, and after a loss of power.</p>
    </FormDialog>
  );
}
