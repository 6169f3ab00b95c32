// The places from which a member reads a file: the repository, and the other members.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { get as httpGet, type IncomingMessage } from "node:http";
import { get as httpsGet } from "node:https";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { askMember, readFrom, requestFor } from "#node/member-job.ts";
import { trustedAuthorities } from "#process/trusted-authorities.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { fileChunk, storedFiles } from "./contract.ts";
import type { Origin } from "./file-store.ts";

const stallMs = 30_000;
/** A member that is given up too early costs a second download from the repository. */
const timeoutMs = 1.5 * stallMs;
const maxRedirects = 5;

export function isDirectory(location: string): boolean {
  return location.startsWith("/");
}

/** A local file, or a file on a web server. */
export function originAt(location: string): Origin {
  return {
    name: location,
    read: (offset, signal) => (isDirectory(location) ? readLocal : download)(location, offset, signal),
  };
}

async function* readLocal(path: string, start: number, signal: AbortSignal): AsyncIterable<Uint8Array> {
  // Opening a named pipe would block forever.
  if (!(await stat(path).catch(() => null))?.isFile()) throw new Error("there is no such file");
  yield* createReadStream(path, { start, signal, highWaterMark: 256 * 1024 });
}

/** Continues after a broken connection, for as long as each attempt makes progress. */
async function* download(url: string, start: number, signal: AbortSignal): AsyncIterable<Uint8Array> {
  for (let offset = start; ;) {
    const before = offset;
    const response = await request(new URL(url), offset, signal);
    // A server that ignores the range sends the whole file.
    let skip = response.statusCode === 206 ? 0 : offset;
    try {
      for await (const chunk of response as AsyncIterable<Buffer>) {
        const rest = chunk.subarray(skip);
        skip = Math.max(0, skip - chunk.length);
        offset += rest.length;
        if (rest.length > 0) yield rest;
      }
      return;
    } catch (error) {
      if (offset === before || signal.aborted)
        throw new Error("the connection broke during the download", { cause: error });
    }
  }
}

async function request(
  url: URL,
  offset: number,
  signal: AbortSignal,
  redirects = 0,
): Promise<IncomingMessage> {
  const options = {
    agent: false,
    signal,
    timeout: stallMs,
    headers: offset > 0 ? { Range: `bytes=${offset}-` } : {},
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent =
      url.protocol === "https:"
        ? httpsGet(url, { ...options, ca: trustedAuthorities() }, resolve)
        : httpGet(url, options, resolve);
    sent.on("error", (error: NodeJS.ErrnoException) => reject(new Error(error.message || error.code)));
    sent.on("timeout", () =>
      sent.destroy(new Error(`the server sent nothing for ${stallMs / 1000} seconds`)),
    );
  });
  const { statusCode = 0, headers } = response;
  if (statusCode === 200 || statusCode === 206) return response;
  response.destroy();
  if (statusCode >= 300 && statusCode < 400 && headers.location !== undefined && redirects < maxRedirects) {
    const target = new URL(headers.location, url);
    if (url.protocol === "https:" && target.protocol !== "https:")
      throw new Error("the server redirects from HTTPS to an unencrypted address");
    return request(target, offset, signal, redirects + 1);
  }
  throw new Error(`the server answered with HTTP status ${statusCode}`);
}

export interface Inventory {
  readonly member: NamedMember;
  readonly architecture: string;
  readonly files: readonly string[];
}

/** Throws PEER_UNREACHABLE. */
export async function inventoryOf(
  cluster: CallsMembers,
  member: NamedMember,
  signal: AbortSignal,
): Promise<Inventory> {
  try {
    const reply = await untilAnswered(
      () => readFrom(cluster, member.id, "updateFiles", { deadlineMs: 10_000, signal }),
      { signal, timeoutMs },
    );
    return { member, ...storedFiles.parse(reply) };
  } catch (error) {
    signal.throwIfAborted();
    throw new MicrocephError("PEER_UNREACHABLE", `${member.name} does not answer: ${messageOf(error)}`);
  }
}

/** The inventories of the members that answer, beginning with this member. */
export async function inventories(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<Inventory[]> {
  const online = namedMembers(cluster)
    .filter(({ alive }) => alive)
    .sort((a, b) => Number(b.id === cluster.self) - Number(a.id === cluster.self));
  const replies = await Promise.allSettled(online.map((member) => inventoryOf(cluster, member, signal)));
  signal.throwIfAborted();
  return replies.flatMap((reply) => (reply.status === "fulfilled" ? [reply.value] : []));
}

/** The other members that store a file. */
export async function memberOrigins(
  cluster: KnowsMembers & CallsMembers,
  name: string,
  signal: AbortSignal,
): Promise<Origin[]> {
  return (await inventories(cluster, signal))
    .filter(({ member, files }) => member.id !== cluster.self && files.includes(name))
    .map(({ member }) => ({
      name: member.name,
      read: (offset) => readChunks(cluster, member, name, offset, signal),
    }));
}

/** Only one chunk is in transit at a time, so that other traffic on the connection never waits long. */
async function* readChunks(
  cluster: CallsMembers,
  { id }: NamedMember,
  name: string,
  start: number,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  for (let offset = start; ;) {
    const request = requestFor("updateFileChunk", { name, offset });
    const reply = await untilAnswered(
      () => askMember(cluster, id, request, { deadlineMs: stallMs, signal }),
      { signal, timeoutMs },
    );
    const chunk = Buffer.from(fileChunk.parse(reply).data, "base64");
    if (chunk.length === 0) return;
    offset += chunk.length;
    yield chunk;
  }
}
