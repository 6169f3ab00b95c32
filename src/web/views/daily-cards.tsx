import type { VNode } from "preact";
import type { ShareRow } from "#features/access/shares/contract.ts";
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import { shortList } from "#ids/counted.ts";
import { call } from "../api.ts";
import { useCanChange, useStatus } from "../context.ts";
import { type Answer, useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Badge, Card } from "../kit/layout.tsx";
import { backupHeadline, backupProblem, sharesHeadline } from "../model/daily-answers.ts";
import { shareState } from "../model/share-state.ts";
import { localTime } from "../model/words.ts";
import { linkTo } from "../router.ts";
import { SessionCount } from "./share-sessions.tsx";

const listedShares = 5;

interface AnswerCardProps<T> {
  readonly title: string;
  readonly link?: VNode;
  readonly answer: Answer<T>;
  readonly children: (value: T) => VNode;
}

/** A card of the overview, whose headline is "Unknown" while its request fails. */
export function AnswerCard<T>({ title, link, answer, children }: AnswerCardProps<T>): VNode {
  return (
    <Card title={title} actions={link}>
      {answer.refusal !== undefined && <p class="figure">Unknown</p>}
      <Shown answer={answer}>{children}</Shown>
    </Card>
  );
}

/** A change of the incidents, or of their sentence about the shares, discards the previous answers. */
export function SharesAndBackups({
  incidentIds,
  summary,
}: {
  readonly incidentIds: string;
  readonly summary: string | undefined;
}): VNode {
  // Each share costs a Ceph command, and an overview can stay open all day.
  const shares = useAnswer(() => call("shares", {}), 20, `${incidentIds} ${summary}`);
  const targets = useAnswer(() => call("backupTargets", {}), 5, incidentIds);
  return (
    <div class="columns">
      <AnswerCard title="Shares" link={<a href={linkTo("shares")}>All shares</a>} answer={shares}>
        {(all) => <ServedShares shares={all} />}
      </AnswerCard>
      <AnswerCard title="Last backup" link={<a href={linkTo("backups")}>All backups</a>} answer={targets}>
        {(all) => <LastBackups targets={all} />}
      </AnswerCard>
    </div>
  );
}

function ServedShares({ shares }: { readonly shares: readonly ShareRow[] }): VNode {
  const { incidents } = useStatus();
  const isAdministrator = useCanChange();
  const states = shares.map((share) => ({ name: share.name, ...shareState(share, incidents) }));
  return (
    <>
      <p class="figure">{sharesHeadline(states)}</p>
      {[...Map.groupBy(states, ({ label }) => label)].map(([label, alike]) => (
        <p key={label} class="quiet">
          <Badge tone={alike[0]?.tone ?? "neutral"}>{label}</Badge>{" "}
          {shortList(
            alike.map(({ name }) => name),
            listedShares,
          )}
        </p>
      ))}
      {isAdministrator && shares.length > 0 && <SessionCount />}
    </>
  );
}

function LastBackups({ targets }: { readonly targets: readonly BackupTarget[] }): VNode {
  return (
    <>
      <p class="figure">{backupHeadline(targets, Date.now())}</p>
      {targets.length === 0 && <p class="quiet">Your data exists only in this cluster.</p>}
      {targets.map((target) => {
        const { name, running, last_success_at: at, next_backup_at: nextAt } = target;
        const problem = backupProblem(target);
        return (
          <p key={name} class="quiet">
            {problem !== null && <Badge tone="warning">{problem}</Badge>} <b>{name}</b>:{" "}
            {at !== null && `Backed up on ${localTime(at)}. `}
            {running?.operation === "backup"
              ? "A backup is running."
              : nextAt === null
                ? "No backup is scheduled."
                : `The next backup is due on ${localTime(nextAt)}.`}
          </p>
        );
      })}
    </>
  );
}
