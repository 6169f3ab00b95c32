import { z } from "zod";
import { addressBytes } from "#ids/address.ts";
import { byteLength, isCleanName, maxNameBytes } from "./names.ts";
import { otherTtl, type RecordType, type ResourceRecord, recordBytes } from "./records.ts";
import { maxTextBytes, textBytes } from "./text-record.ts";

export interface Question {
  readonly name: string;
  readonly type: RecordType | "ANY";
}

/** The parts of a DNS message that DNS-SD uses: five record types of class IN. */
export interface Message {
  readonly kind: "query" | "response";
  /**
   * The DNS message ID. It is 0 in multicast DNS, except in a query from a simple resolver (an ordinary DNS client) and
   * in the reply to that query.
   */
  readonly id: number;
  /** TC bit: more known answers follow in another packet. */
  readonly truncated: boolean;
  readonly questions: readonly Question[];
  readonly answers: readonly ResourceRecord[];
  readonly authorities: readonly ResourceRecord[];
  readonly additionals: readonly ResourceRecord[];
}

/**
 * The maximum size of a packet that we send. It leaves space within Ethernet's MTU for the IPv6 and UDP headers and a
 * tunnel.
 */
export const maxPacketBytes = 1200;
/** The maximum number of entries per section. A packet of 9000 bytes, the limit of RFC 6762, holds about this many. */
const maxSectionEntries = 512;

const recordTypes = ["A", "AAAA", "PTR", "SRV", "TXT"] as const;
/**
 * dns-packet treats a question's "unicast response" bit as part of the class, and reports 0x8001 as an unknown class.
 */
const questionClasses = ["IN", "ANY", "UNKNOWN_32769", "UNKNOWN_33023"];

const name = z.string().min(1).max(maxNameBytes);
const address = z
  .string()
  .max(64)
  .refine((text) => addressBytes(text) !== undefined);
const uint16 = z.int().min(0).max(0xffff);
const strings = z
  .array(z.instanceof(Uint8Array).refine((bytes) => bytes.length <= 255))
  .max(256)
  .refine((list) => textBytes(list) <= maxTextBytes);

const dataSchemas = {
  A: address,
  AAAA: address,
  PTR: name,
  SRV: z.object({ priority: uint16, weight: uint16, port: uint16, target: name }),
  TXT: strings,
} as const;

const questionSchema = z.object({ name, type: z.string().max(32), class: z.string().max(32) });
const recordSchema = z.object({
  name,
  type: z.string().max(32),
  // Absent in OPT records, which are ignored.
  class: z.string().max(32).optional(),
  ttl: z.int().min(0).max(0xffffffff).optional(),
  flush: z.boolean().optional(),
  data: z.unknown(),
});
const section = z.array(recordSchema).max(maxSectionEntries);
const packetSchema = z.object({
  type: z.enum(["query", "response"]),
  id: uint16,
  flag_tc: z.boolean(),
  questions: z.array(questionSchema).max(maxSectionEntries),
  answers: section,
  authorities: section,
  additionals: section,
});

/**
 * Validates a packet that the library has decoded, and returns undefined if it exceeds a limit. Questions and records
 * of other types and classes are omitted, and so are names that could not be encoded again.
 */
export function parseMessage(packet: unknown): Message | undefined {
  const parsed = packetSchema.safeParse(packet);
  if (!parsed.success) return undefined;
  const { type, id, flag_tc } = parsed.data;
  try {
    return {
      kind: type,
      id,
      truncated: flag_tc,
      questions: parsed.data.questions.flatMap(readQuestion),
      answers: parsed.data.answers.flatMap(readRecord),
      authorities: parsed.data.authorities.flatMap(readRecord),
      additionals: parsed.data.additionals.flatMap(readRecord),
    };
  } catch (error) {
    if (error instanceof z.ZodError) return undefined;
    throw error;
  }
}

function readQuestion(question: z.infer<typeof questionSchema>): Question[] {
  if (!questionClasses.includes(question.class) || !isCleanName(question.name)) return [];
  const type = question.type === "ANY" ? "ANY" : recordTypes.find((known) => known === question.type);
  return type === undefined ? [] : [{ name: question.name, type }];
}

function readRecord(record: z.infer<typeof recordSchema>): ResourceRecord[] {
  const type = recordTypes.find((known) => known === record.type);
  if (type === undefined || record.class !== "IN" || !isCleanName(record.name)) return [];
  // Limit the TTL to the longest TTL that we announce ourselves. Otherwise one packet could put a record into the cache
  // for years.
  const ttl = Math.min(record.ttl ?? 0, otherTtl);
  const base = { name: record.name, ttl, flush: record.flush ?? false };
  switch (type) {
    case "A":
    case "AAAA":
      return [{ ...base, type, data: dataSchemas[type].parse(record.data) }];
    case "PTR": {
      const data = dataSchemas.PTR.parse(record.data);
      return isCleanName(data) ? [{ ...base, type, data }] : [];
    }
    case "SRV": {
      const data = dataSchemas.SRV.parse(record.data);
      return isCleanName(data.target) ? [{ ...base, type, data }] : [];
    }
    case "TXT":
      // Copy the data, because the library's buffers are views of the whole packet and would keep it in memory.
      return [
        { ...base, type, data: dataSchemas.TXT.parse(record.data).map((bytes) => Uint8Array.from(bytes)) },
      ];
  }
}

/**
 * Splits a query into as many packets as its questions and known answers need. The TC bit marks that more known answers
 * follow.
 */
export function queryPackets(
  questions: readonly Question[],
  knownAnswers: readonly ResourceRecord[] = [],
): Message[] {
  const base = { kind: "query", id: 0, authorities: [], additionals: [] } as const;
  const groups = inPackets(questions, questionBytes);
  const last = groups.pop() ?? [];
  const freeBytes = maxPacketBytes - last.reduce((sum, question) => sum + questionBytes(question), 0);
  const known = inPackets(knownAnswers, recordBytes, freeBytes);
  return [
    ...groups.map((group) => ({ ...base, questions: group, answers: [], truncated: false })),
    ...(known.length === 0 ? [[]] : known).map((answers, index) => ({
      ...base,
      questions: index === 0 ? last : [],
      answers,
      truncated: index < known.length - 1,
    })),
  ];
}

/** Splits answers into packets. Additional records are included only if they fit into the last packet. */
export function responsePackets(
  answers: readonly ResourceRecord[],
  additionals: readonly ResourceRecord[] = [],
): Message[] {
  const base = { kind: "response", id: 0, truncated: false, questions: [], authorities: [] } as const;
  const groups = inPackets(answers, recordBytes);
  return groups.map((group, index) => {
    const used = group.reduce((sum, record) => sum + recordBytes(record), 0);
    const extra = index < groups.length - 1 ? [] : fitting(additionals, maxPacketBytes - used);
    return { ...base, answers: group, additionals: extra };
  });
}

function questionBytes(question: Question): number {
  return byteLength(question.name) + 2 + 4;
}

function fitting(records: readonly ResourceRecord[], freeBytes: number): ResourceRecord[] {
  return inPackets(records, recordBytes, freeBytes)[0] ?? [];
}

/** Splits items into groups that each fit into one packet. */
export function inPackets<T>(
  items: readonly T[],
  size: (item: T) => number,
  firstPacketBytes = maxPacketBytes,
): T[][] {
  const groups: T[][] = [];
  let group: T[] = [];
  let freeBytes = firstPacketBytes;
  for (const item of items) {
    const bytes = size(item);
    if (bytes > freeBytes && group.length > 0) {
      groups.push(group);
      group = [];
      freeBytes = maxPacketBytes;
    }
    group.push(item);
    freeBytes -= bytes;
  }
  if (group.length > 0) groups.push(group);
  return groups;
}
