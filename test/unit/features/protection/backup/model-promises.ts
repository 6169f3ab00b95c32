// What docs/backup.md promises about one repository. This file must not use the product's code.
import { dayMs, type Reading, type Source } from "./model-cluster.ts";

export interface Copy extends Reading {
  /** The source to whose history the copy belongs now. */
  owner: Source;
  /** If a partial restore has created the source, the source that has the rest. */
  readonly partOf: Source | undefined;
  /** The copy with the rest, if this repository has it. */
  readonly rest: Copy | undefined;
}

export interface Rule {
  readonly keep: string;
  readonly now: number;
  readonly holds: readonly { source: string; before: string }[];
}

function periodOf(at: string, unit: string): string {
  if (unit !== "w") return at.slice(0, unit === "mo" ? 7 : 10);
  const daysSinceMonday = (new Date(at).getUTCDay() + 6) % 7;
  return new Date(Date.parse(at) - daysSinceMonday * dayMs).toISOString().slice(0, 10);
}

/** All lists of copies are oldest first. */
export function lastOfEachSource(copies: readonly Copy[]): Copy[] {
  return copies.filter((copy) => copies.findLast(({ owner }) => owner === copy.owner) === copy);
}

/** A name means its newest source, and a deleted source only if no other is left. */
export function meaningOfNames(copies: readonly Copy[], present: readonly Source[]): Copy[] {
  const last = lastOfEachSource(copies);
  const ranked = [...last, ...last.filter(({ owner }) => present.includes(owner))];
  return [...new Map(ranked.map((copy) => [copy.name, copy])).values()];
}

/** The copies that must be restorable, each with one reason. */
export function promised(
  copies: readonly Copy[],
  present: readonly Source[],
  { keep, now, holds }: Rule,
): Map<Copy, string> {
  const reasons = new Map<Copy, string>();
  const promise = (reason: string, some: readonly Copy[]): void => {
    for (const copy of some) reasons.set(copy, reason);
  };
  promise(
    "the last 24 hours",
    copies.filter(({ at }) => Date.parse(at) > now - dayMs),
  );
  for (const source of present)
    for (const [part, count, unit = ""] of keep.matchAll(/(\d+)(\w+)/g)) {
      const own = copies.filter(({ owner }) => owner === source);
      const periods = new Map(own.map((copy) => [periodOf(copy.at, unit), copy]));
      promise(part, [...periods.values()].slice(-Number(count)));
    }
  const deleted = lastOfEachSource(copies).filter(({ owner }) => !present.includes(owner));
  for (const namesakes of Map.groupBy(deleted, ({ name }) => name).values()) {
    promise("a newest deleted source", namesakes.slice(-3));
    promise(
      "the largest deleted source",
      namesakes.toSorted((a, b) => b.text.length - a.text.length).slice(0, 1),
    );
  }
  for (const { source, before } of holds)
    promise("a hold", copies.filter(({ name, at }) => name === source && at <= before).slice(-1));
  const rests = [...reasons.keys()].map(({ rest }) => rest);
  promise(
    "the rest of a partial restore",
    copies.filter((copy) => rests.includes(copy)),
  );
  return reasons;
}
