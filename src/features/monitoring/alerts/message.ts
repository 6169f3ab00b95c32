import { randomUUID } from "node:crypto";
import type { Notice } from "./contract.ts";

/** What a channel delivers. A webhook receives it as JSON, so its fields are a public interface. */
export interface Message {
  /** The same in every attempt to deliver this message. */
  readonly id: string;
  readonly event: Notice["event"] | "test";
  readonly severity: Notice["severity"] | "info";
  readonly cluster: string;
  /** Null in a test message, as `code` is. */
  readonly incident: string | null;
  readonly code: string | null;
  readonly nodes: readonly string[];
  readonly at: string;
  readonly title: string;
  readonly body: string;
}

export interface Origin {
  readonly cluster: string;
  readonly node: string;
}

const prefixes = { opened: "", worsened: "Worse: ", resolved: "Resolved: " } as const;

const readable = (time: string): string => `${time.slice(0, 19).replace("T", " ")} UTC`;

/** `otherTitles` are the incidents that remain, so that the end of one is not mistaken for a healthy cluster. */
export function messageFor(
  notice: Notice,
  { cluster, node }: Origin,
  otherTitles: readonly string[],
): Message {
  const { id, event, severity, incident, code, nodes, since, at } = notice;
  const remaining = otherTitles.slice(0, 5).map((title) => `- ${title.slice(0, 300)}`);
  const lines =
    event === "resolved"
      ? [
          `This incident began at ${readable(since)} and ended at ${readable(at)}.`,
          ...(remaining.length === 0 ? [] : ["These problems remain:", ...remaining]),
          "",
          `Reported by ${node}.`,
        ]
      : [notice.body, "", `Since ${readable(since)}. Reported by ${node}.`];
  return {
    id,
    event,
    severity: event === "resolved" ? "info" : severity,
    cluster,
    incident,
    code,
    nodes,
    at,
    title: `[${cluster}] ${prefixes[event]}${notice.title}`.replace(/\s+/g, " "),
    body: lines.join("\n"),
  };
}

export function testMessage({ cluster, node }: Origin, now: number): Message {
  return {
    id: randomUUID(),
    event: "test",
    severity: "info",
    cluster,
    incident: null,
    code: null,
    nodes: [],
    at: new Date(now).toISOString(),
    title: `[${cluster}] Test alert`,
    body: `This is a test message from ${node}. Alerts about the cluster will arrive in the same way.`,
  };
}
