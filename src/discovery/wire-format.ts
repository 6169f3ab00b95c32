import type { QueryOutgoingPacket, ResponseOutgoingPacket } from "multicast-dns";
import type { Message } from "./core/message.ts";
import type { ResourceRecord } from "./core/records.ts";

type WireRecord = ResponseOutgoingPacket["answers"][number];

/** The library supports "ANY", but its type declarations omit it. */
type WireType = QueryOutgoingPacket["questions"][number]["type"];

/** TC bit of the flags. */
const truncatedFlag = 1 << 9;

/**
 * Converts a message into the library's packet format. Mutable data is copied, so the library cannot alter the message.
 */
export function toWire(message: Message): QueryOutgoingPacket & ResponseOutgoingPacket {
  return {
    id: message.id,
    flags: message.truncated ? truncatedFlag : 0,
    questions: message.questions.map(({ name, type }) => ({ name, type: type as WireType, class: "IN" })),
    answers: message.answers.map(toRecord),
    authorities: message.authorities.map(toRecord),
    additionals: message.additionals.map(toRecord),
  };
}

function toRecord(record: ResourceRecord): WireRecord {
  // Copy the list of strings, because the library modifies it.
  if (record.type === "TXT") return { ...record, data: record.data.map((text) => Buffer.from(text)) };
  if (record.type === "NSEC")
    return { ...record, data: { ...record.data, rrtypes: [...record.data.rrtypes] } };
  return record;
}
