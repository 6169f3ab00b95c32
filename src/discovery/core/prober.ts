import { inPackets, type Message } from "./message.ts";
import { sameName } from "./names.ts";
import type { RecordSet } from "./record-set.ts";
import { identityOf, type ResourceRecord, recordBytes, tieBreak } from "./records.ts";

/** The number of probes, and the delay after each of them (RFC 6762 section 8.1). */
const probeCount = 3;
const probeIntervalMs = 250;
/** How long the loser of a tie-break waits before it probes again (RFC 6762 section 8.2). */
const tieBreakWaitMs = 1_000;

/**
 * Which of our two names, the instance name or the host name, another host already owns; null if there is no conflict.
 */
export type NameConflict = "instance" | "host" | null;

/** The schedule of the probes on one link. `step` returns what is due. */
export class Prober {
  #sent = 0;
  #at: number;

  /** @param startAt the time of the first probe, in milliseconds */
  constructor(startAt: number) {
    this.#at = startAt;
  }

  due(): number {
    return this.#at;
  }

  /**
   * Whether the first probe has been sent. A conflict that arrives before the first probe is ignored. If the other host
   * really owns the name, it will answer the probe.
   */
  hasProbed(): boolean {
    return this.#sent > 0;
  }

  step(now: number): "wait" | "probe" | "done" {
    if (now < this.#at) return "wait";
    if (this.#sent === probeCount) return "done";
    this.#sent++;
    this.#at = now + probeIntervalMs;
    return "probe";
  }

  /**
   * Delays the probes. Call this after another host's simultaneous probe has won the tie-break for a name. The winner
   * announces its records during the delay, and we then detect the name conflict.
   */
  postpone(now: number): void {
    this.#sent = 0;
    this.#at = now + tieBreakWaitMs;
  }
}

/**
 * The packets of one probe. It queries all types under our names, and lists the records that we intend to announce (RFC
 * 6762 section 8.1). All records of a name stay in one packet, because a tie-break compares them together.
 */
export function probeMessages(set: RecordSet): Message[] {
  const proposals = [...Map.groupBy(set.unique, ({ name }) => name)];
  // Estimates the bytes that one name adds to a probe: one question, plus all records of that name. The question is
  // counted with the size of the name's smallest record, because a question is never larger than that record.
  const bytesOf = ([, records]: (typeof proposals)[number]): number =>
    records.reduce((sum, record) => sum + recordBytes(record), Math.min(...records.map(recordBytes)));
  return inPackets(proposals, bytesOf).map((group) => ({
    kind: "query",
    id: 0,
    truncated: false,
    questions: group.map(([name]) => ({ name, type: "ANY" })),
    answers: [],
    authorities: group.flatMap(([, records]) => records.map((record) => ({ ...record, flush: false }))),
    additionals: [],
  }));
}

/** Whether a probe of another host for one of our names wins over ours. */
export function losesTieBreak(probe: Message, set: RecordSet): boolean {
  return [...set.instanceNames, ...set.hostNames].some((name) => {
    const theirs = probe.authorities.filter((record) => sameName(record.name, name));
    if (theirs.length === 0 || !probe.questions.some((question) => sameName(question.name, name)))
      return false;
    const ours = set.unique.filter((record) => sameName(record.name, name));
    return ours.length > 0 && tieBreak(ours, theirs) < 0;
  });
}

/**
 * Checks whether a response has different data under our instance name or our host name. Two kinds of records never
 * count as a conflict:
 * - a record with an address of this host, because a local avahi-daemon announces the same host name;
 * - a record that we sent recently, because mDNS reflectors and bridges echo our packets.
 */
export function conflictIn(
  response: Message,
  set: RecordSet,
  own: { readonly addresses: ReadonlySet<string>; wasSent(identity: string): boolean },
): NameConflict {
  for (const record of [...response.answers, ...response.additionals]) {
    if (record.ttl === 0) continue;
    const isUnder = (names: readonly string[]): boolean => names.some((name) => sameName(record.name, name));
    if (isUnder(set.instanceNames) && (record.type === "SRV" || record.type === "TXT")) {
      if (!isOurs(record, set) && !own.wasSent(identityOf(record))) return "instance";
    }
    if (isUnder(set.hostNames) && (record.type === "A" || record.type === "AAAA")) {
      if (!isOurs(record, set) && !own.addresses.has(record.data) && !own.wasSent(identityOf(record)))
        return "host";
    }
  }
  return null;
}

function isOurs(record: ResourceRecord, set: RecordSet): boolean {
  const identity = identityOf(record);
  return set.unique.some((one) => identityOf(one) === identity);
}
