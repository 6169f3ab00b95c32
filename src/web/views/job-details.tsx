import type { VNode } from "preact";
import type { Job } from "#api/contract/jobs.ts";
import { logNotes, logTitle } from "#features/cluster/jobs/job-text.ts";
import { outcomeOfJob } from "#features/outcomes.ts";
import { logDetailsOf, shownLogLines } from "#health/log-quote.ts";
import { call, Refusal } from "../api.ts";
import { useCanChange, useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Card, Details, Notice } from "../kit/layout.tsx";
import { RefusalText } from "../kit/refusal-text.tsx";
import { Table } from "../kit/table.tsx";
import { rowsOfMembers } from "../members.ts";
import { localTime } from "../model/words.ts";

interface JobProps {
  readonly id: string;
  readonly node: string;
}

/** These errors only report a choice of the user, or ask for one. */
const harmlessCodes = ["CANCELLED", "CONSENT_NEEDED", "DATA_LOSS_UNCONFIRMED"];

/** A relay repeats the error of another member's job. */
function hasFailed({ kind, error }: Job): boolean {
  return error !== null && !harmlessCodes.includes(error.code) && kind !== "backup.relay";
}

/** The failures on all members, also of work that a schedule or a terminal has started. */
export function FailedJobs(): VNode | null {
  const { members } = useStatus();
  const { value } = useAnswer(() => rowsOfMembers(members, (id) => call("jobs", {}, id)), 10);
  const { rows = [], silent = [] } = value ?? {};
  const failed = rows.filter(hasFailed).sort((a, b) => b.updatedAt.localeCompare(a.updatedAt));
  if (failed.length + silent.length === 0) return null;
  return (
    <Card title="Failed jobs">
      {silent.length > 0 && <Notice tone="warning">The jobs of {silent.join(", ")} are unknown.</Notice>}
      {failed.length > 0 && (
        <Table
          label="Failed jobs"
          rows={failed}
          keyOf={({ id }) => id}
          columns={[
            {
              title: "Job",
              cell: ({ kind, node }) => (
                <>
                  <b>{kind.replace(/[.-]/g, " ").replace(/^./, (first) => first.toUpperCase())}</b>{" "}
                  <small>on {node}</small>
                </>
              ),
            },
            { title: "Time", class: "number", cell: ({ updatedAt }) => localTime(updatedAt) },
          ]}
          actions={({ id, peer }) => <WhyItFailed id={id} node={peer} />}
        />
      )}
    </Card>
  );
}

export function WhyItFailed(job: JobProps): VNode {
  return (
    <DialogButton label="Show details" forViewers>
      <JobDetails {...job} />
    </DialogButton>
  );
}

function JobDetails(job: JobProps): VNode {
  return (
    <Dialog title="Why it failed" wide>
      {useCanChange() ? (
        <Reason {...job} />
      ) : (
        <Notice tone="info">Only an administrator can see the reason and the log.</Notice>
      )}
    </Dialog>
  );
}

/** Only the node that ran the job has the complete reason. */
function Reason({ id, node }: JobProps): VNode {
  const job = useAnswer(() => call("job", { id }, node), 60);
  return (
    <Shown answer={job}>
      {(found) => (
        <>
          <RefusalText
            refusal={Refusal.reported(
              found.error ?? { code: "", message: outcomeOfJob(found)?.text || found.step },
            )}
            label="Error"
          />
          {shownLogLines(logDetailsOf(found.error?.data)).map((line) => (
            <p key={line}>{line}</p>
          ))}
          <Details summary="Lines of the log">
            <LogLines id={id} node={node} />
          </Details>
        </>
      )}
    </Shown>
  );
}

function LogLines({ id, node }: JobProps): VNode {
  const answer = useAnswer(() => call("jobLog", { id }, node), 3600);
  const timeOf = (at: string | null): string => (at === null ? "" : `${new Date(at).toLocaleTimeString()} `);
  return (
    <Shown answer={answer}>
      {(log) => (
        <>
          {log.logs.map((one) => (
            <div key={logTitle(one)} class="stack">
              <h3>{logTitle(one)}</h3>
              <Copy
                block
                label="these lines"
                text={one.lines.map(({ at, text }) => timeOf(at) + text).join("\n")}
              />
            </div>
          ))}
          <p class="quiet">{logNotes(log).join(" ")}</p>
        </>
      )}
    </Shown>
  );
}
