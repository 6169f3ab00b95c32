import { counted } from "../../../ids/counted.ts";
import type { Action } from "./contract.ts";

/** Adds a capital and a full stop. A first word that may be a name, such as n1 or osd.3, keeps its spelling. */
export function sentence(text: string): string {
  const begun = text.replace(
    /^(?:an?|another|the|this|there|no|some|too|you|it|if|at|to|in|on|only|copies|writes|requests|heartbeats|pool|add|allow|bring|check|connect|delete|find|free|install|list|look|make|raise|remove|repair|replace|restart|restore|run|wait)\b(?![-.])/,
    (word) => word.charAt(0).toUpperCase() + word.slice(1),
  );
  return /[.?!:]$/.test(text) ? begun : `${begun}.`;
}

/** A duration, rounded up: `40 seconds`, `8 minutes`, `3 hours`. */
export function roughly(seconds: number): string {
  if (seconds < 90) return counted(Math.max(10, Math.ceil(seconds / 10) * 10), "second");
  return seconds < 5400
    ? counted(Math.ceil(seconds / 60), "minute")
    : counted(Math.ceil(seconds / 3600), "hour");
}

/** Turns a remedy into an action. A command at the end of the remedy becomes the action's command. */
export function actionOf(remedy: string): Action {
  if (/^(?:micro)?ceph [^,;]*$/.test(remedy)) return { text: "Run this command:", command: remedy };
  const [, before, command] = /^(.*\brun): (microceph [^;]*)$/is.exec(remedy) ?? [];
  return command === undefined
    ? { text: sentence(remedy), command: null }
    : { text: sentence(`${before}:`), command };
}

/**
 * Where the advice begins in the text of a condition. After a colon, "connect" is not advice: it is how ssh and Go
 * programs name the call that failed, and the cause follows it.
 */
const advice =
  /[;.:] (?=(?:if|to|run|add|allow|check|install|power|repair|replace|restore|for details)\b)|[;.] (?=connect\b)/i;

/** Splits the text of a condition into the problem and the remedy. The remedy is null if the text names none. */
export function problemAndRemedy(text: string): { problem: string; remedy: string | null } {
  const at = text.search(advice);
  return at < 0
    ? { problem: text, remedy: null }
    : { problem: text.slice(0, at), remedy: text.slice(at + 2) };
}

/** In a snap, Ceph's programs have the snap's name as a prefix. `snap` is undefined outside of a snap. */
export function asTyped(text: string, snap: string | undefined): string {
  return snap === undefined ? text : text.replace(/\bceph (?=health|osd|pg|crash|device)/g, `${snap}.ceph `);
}
