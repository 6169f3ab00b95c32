// Describes requests for the history. These descriptions must never contain a password, a key or a URL.
import { formatDuration } from "#ids/duration.ts";
import { isPeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { maxReasonLength } from "./state.ts";

type Input = Readonly<Record<string, unknown>>;

/** Only these fields are recorded. */
const subjectFields = [
  "name",
  "new_name",
  "node",
  "nodes",
  "osdid",
  "osds",
  "serial",
  "disk",
  "service",
  "path",
  "bucket",
  "user",
  "pseudo_path",
  "target",
  "targets",
  "source",
  "sources",
  "snapshot",
  "mode",
  "status",
  "vip",
];
const discardingFields = ["wipe", "delete_files", "purge_data"];
const secretFields = /pass|secret|ssh_key|^url$|^from$/;
const maxSubjectLength = 100;

/** The requests that do the opposite of their route's name, or only a part of it. */
const variants: Readonly<Record<string, (input: Input) => string | false>> = {
  silenceAlerts: ({ seconds }) => seconds === 0 && "end the silence",
  locateDisk: ({ on }) => `turn ${on === false ? "off" : "on"} the light of disk`,
  setHomeFolders: ({ enabled }) => `turn home folders ${enabled ? "on" : "off"}`,
  setUpdatePolicy: ({ isHeld }) => isHeld !== undefined && (isHeld ? "hold updates" : "allow updates"),
};

/** A route's name in words: `createS3Bucket` becomes "create S3 bucket". */
export function actionOf(route: string, input: Input = {}): string {
  const words = variants[route]?.(input) || route.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return words.replace(/\b(?:s3|nfs|smb)\b/g, (word) => word.toUpperCase()).replace(/\bosd\b/, "disk");
}

/** A request's input as a person reads it, with a node's name in place of its ID. */
export function withNodeName(input: Input, nodeName: (id: string) => string): Input {
  const named = (value: unknown): unknown => (isPeerId(value) ? nodeName(value) : value);
  return {
    ...input,
    node: named(input.node),
    ...(Array.isArray(input.nodes) && { nodes: input.nodes.map(named) }),
  };
}

export function subjectOf(input: Input): string {
  const values = subjectFields.flatMap((field) => input[field] ?? []);
  const role = typeof input.role === "string" ? ` as ${input.role}` : "";
  const { name: user } = fieldsOf((input.new_user ?? null) as Json);
  const newUser = typeof user === "string" ? ` with the new user ${user}` : "";
  const duration =
    typeof input.seconds === "number" && input.seconds > 0
      ? `for ${formatDuration(input.seconds * 1000)}`
      : [];
  const text =
    [...values.filter((value) => typeof value !== "object"), duration].flat().join(" ") + role + newUser;
  const note = discardingFields.some((field) => input[field] === true) ? " (discarding data)" : "";
  return oneLine(text, maxSubjectLength) + note;
}

/** An error can quote the request, or a part of its URL. */
export function reasonOf(message: string, input: Input): string {
  const fields = Object.entries({ ...fieldsOf((input.new_user ?? null) as Json), ...input });
  const secrets = fields.flatMap(([field, value]) =>
    secretFields.test(field) && typeof value === "string" && value ? value : [],
  );
  const hidden = secrets.reduce((text, secret) => text.replaceAll(secret, "…"), message);
  return oneLine(hidden.replace(/\b[a-z][\w+]*:\/\/\S+/gi, "…"), maxReasonLength);
}

function oneLine(text: string, length: number): string {
  return text.slice(0, length).replace(/[\p{Cc}\p{Cs}]/gu, " ");
}
