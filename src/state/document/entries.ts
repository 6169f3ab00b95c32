import type { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { AdmissionRequest } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";
import { parseBoundedJson } from "./bounded-json.ts";
import type { DocumentProblem, JoinToken, NodeFacts, NodeLabels, OsdRemoval } from "./cluster-document.ts";
import {
  admissionRequest,
  approvalSchema,
  firstIssue,
  joinToken,
  labelValue,
  maxEntries,
  maxEntryLength,
  maxServiceEntries,
  osdRemoval,
  osdUuid,
  serviceName,
  settingName,
  settingValue,
  tokenId,
} from "./entry-schemas.ts";
import type { DecodedFacts } from "./signed-facts.ts";

/**
 * Builds the keys of the document, which is a flat map. A key with any other prefix was written by another version of
 * the daemon, and is preserved.
 */
export const keyOf = {
  admission: "admission",
  setting: (name: string): string => `setting/${name}`,
  service: (name: string): string => `service/${name}`,
  approval: (peer: PeerId): string => `approval/${peer}`,
  label: (peer: PeerId, label: keyof NodeLabels): string => `label/${peer}/${label}`,
  token: (id: string): string => `token/${id}`,
  removal: (uuid: string): string => `removal/${uuid}`,
  node: (peer: PeerId): string => `node/${peer}`,
} as const;

/** Raw access to a document. `values` returns all concurrent values of a key, with the winner first. */
export interface EntrySource {
  keys(): readonly string[];
  values(key: string): readonly unknown[];
}

/**
 * The result of `readEntries`: every valid entry of the document. Expired entries and conflicting values are still
 * included.
 */
export interface Entries {
  readonly settings: Map<string, string>;
  readonly services: Map<string, Json>;
  /** The parsed values of the entries in `services`, by their stored texts. */
  readonly parsedTexts: Map<string, Json>;
  readonly labels: Map<PeerId, NodeLabels>;
  readonly admission: readonly AdmissionRequest[];
  readonly approvals: Map<PeerId, readonly Approval[]>;
  readonly nodes: Map<PeerId, NodeFacts>;
  /** All concurrent values of each token. */
  readonly tokens: Map<string, readonly JoinToken[]>;
  readonly removals: Map<string, OsdRemoval>;
  readonly problems: readonly DocumentProblem[];
}

type Decode = (peer: PeerId, text: string) => DecodedFacts;

/**
 * Parses the whole document. Any invalid entry is omitted and listed in `problems`. A service entry whose text has not
 * changed since `earlier` keeps its object. Never throws.
 */
export function readEntries(source: EntrySource, decode: Decode, earlier?: Entries): Entries {
  const problems: DocumentProblem[] = [];
  const settings = new Map<string, string>();
  const services = new Map<string, Json>();
  const parsedTexts = new Map<string, Json>();
  const parseService = (text: string): Json =>
    parsedTexts.getOrInsertComputed(
      text,
      () => earlier?.parsedTexts.get(text) ?? parseBoundedJson(text, maxEntryLength),
    );
  const labels = new Map<PeerId, NodeLabels>();
  const approvals = new Map<PeerId, readonly Approval[]>();
  const nodes = new Map<PeerId, NodeFacts>();
  const tokens = new Map<string, readonly JoinToken[]>();
  const removals = new Map<string, OsdRemoval>();
  let admission: readonly AdmissionRequest[] = [];

  for (const [kind, keys] of byKind(source.keys(), problems)) {
    for (const key of keys) {
      const report = (text: string): void => void problems.push({ path: key.slice(0, 128), text });
      const valid = <T>(parse: (text: string) => T): T[] => parseEach(source.values(key), parse, report);
      const [, subject = "", label = ""] = key.split("/");
      switch (kind) {
        case "admission":
          admission = valid((text) => checked(admissionRequest, parseBoundedJson(text, maxEntryLength)));
          break;
        case "setting":
          if (!settingName.safeParse(subject).success) report("not a name of a setting");
          else
            first(
              valid((text) => checked(settingValue, text)),
              (value) => settings.set(subject, value),
            );
          break;
        case "service":
          if (!serviceName.safeParse(subject).success) report("not a name of a service");
          else first(valid(parseService), (value) => services.set(subject, value));
          break;
        case "label":
          if (!isPeerId(subject)) report("not a PeerId");
          else if (isLabel(label))
            first(
              valid((text) => checked(labelValue, text)),
              (value) => labels.set(subject, { ...labels.get(subject), [label]: value }),
            );
          break;
        case "approval":
          if (!isPeerId(subject)) report("not a PeerId");
          else
            approvals.set(
              subject,
              valid((text) => checked(approvalSchema, parseBoundedJson(text, maxEntryLength))),
            );
          break;
        case "token":
          if (!tokenId.safeParse(subject).success) report("not the id of a token");
          else
            tokens.set(
              subject,
              valid((text) => checked(joinToken, parseBoundedJson(text, maxEntryLength))),
            );
          break;
        case "removal":
          if (!osdUuid.safeParse(subject).success) report("not the uuid of an OSD");
          else
            first(
              valid((text) => checked(osdRemoval, parseBoundedJson(text, maxEntryLength))),
              (spec) => removals.set(subject, spec),
            );
          break;
        case "node":
          if (!isPeerId(subject)) report("not a PeerId");
          else
            first(latestFirst(valid((text) => decoded(decode(subject, text)))), (facts) =>
              nodes.set(subject, facts),
            );
          break;
      }
    }
  }
  return { settings, services, parsedTexts, labels, admission, approvals, nodes, tokens, removals, problems };
}

/**
 * The names of the node labels that this version understands. The label `seats` holds the operator's preference for
 * whether the node takes roles such as voter and monitor.
 */
export const labelNames = [
  "zone",
  "name",
  "leaving",
  "seats",
  "predecessor",
] as const satisfies (keyof NodeLabels)[];
const isLabel = (label: string): label is keyof NodeLabels => labelNames.some((each) => each === label);

const kinds = ["admission", "setting", "service", "label", "approval", "token", "removal", "node"] as const;
type Kind = (typeof kinds)[number];

function byKind(keys: readonly string[], problems: DocumentProblem[]): Map<Kind, string[]> {
  const groups = new Map<Kind, string[]>();
  for (const key of keys) {
    const kind = kinds.find((each) => key === each || (each !== "admission" && key.startsWith(`${each}/`)));
    if (kind === undefined) continue;
    groups.getOrInsert(kind, []).push(key);
  }
  for (const [kind, group] of groups) {
    const limit = kind === "service" ? maxServiceEntries : maxEntries;
    if (group.length <= limit) continue;
    problems.push({
      path: kind,
      text: `there are ${group.length} entries, but the limit is ${limit}, so the excess entries are ignored`,
    });
    group.length = limit;
  }
  return groups;
}

function parseEach<T>(
  values: readonly unknown[],
  parse: (text: string) => T,
  report: (text: string) => void,
): T[] {
  const parsed: T[] = [];
  for (const value of values) {
    try {
      if (typeof value !== "string") throw new TypeError("not a text");
      if (value.length > maxEntryLength) throw new RangeError(`longer than ${maxEntryLength} characters`);
      parsed.push(parse(value));
    } catch (error) {
      report(messageOf(error).slice(0, 300));
    }
  }
  return parsed;
}

function checked<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (!result.success) throw new TypeError(firstIssue(result.error));
  return result.data;
}

function decoded(result: DecodedFacts): NodeFacts {
  if (!result.ok) throw new TypeError(result.text);
  return result.facts;
}

function first<T>(values: readonly T[], use: (value: T) => void): void {
  const value = values[0];
  if (value !== undefined) use(value);
}

/**
 * Sorts concurrently written facts of one node, newest first and in the same order on every member. A node has
 * concurrent facts only if it has lost its stored document and then written its facts again.
 */
function latestFirst(facts: NodeFacts[]): NodeFacts[] {
  const rank = (each: NodeFacts): string => new Date(each.updatedAt).toISOString() + JSON.stringify(each);
  return facts.sort((a, b) => (rank(a) < rank(b) ? 1 : -1));
}
