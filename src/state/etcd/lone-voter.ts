import { type IncomingMessage, request } from "node:http";
import { z } from "zod";
import { readBody } from "./read-body.ts";

/**
 * The deadline for making a single-member etcd start its election early. Trying for longer is pointless, because etcd
 * elects itself after about a second anyway.
 */
const deadlineMs = 500;
const replyLimit = 64 * 1024;
/**
 * The `MessageType` in etcd's raftpb that starts an election immediately (TimeoutNow, Raft dissertation section 3.10).
 */
const timeoutNow = 14;

/** 64-bit IDs are kept as strings, because a JavaScript number would round them. */
const members = z.array(z.object({ id: z.string().regex(/^\d{1,20}$/) }));

/**
 * Makes the only member of an etcd cluster elect itself now, instead of after its random election timeout. To do so, it
 * sends Raft's TimeoutNow message to the member's own peer socket. That is safe, because no other member votes. The
 * function does nothing if the cluster has other members, including learners. If the function throws, etcd still elects
 * itself after the timeout.
 */
export async function electLoneVoter(socketPath: string, version: string): Promise<boolean> {
  const signal = AbortSignal.timeout(deadlineMs);
  const list = await call({ socketPath, path: "/members", signal });
  const cluster = list.headers["x-etcd-cluster-id"];
  const found = members.parse(
    JSON.parse((await readBody(list, replyLimit)).replace(/"id":\s*(\d+)/g, '"id":"$1"')),
  );
  const [only] = found;
  if (only === undefined || found.length > 1 || typeof cluster !== "string") return false;
  const id = BigInt(only.id);
  const message = Buffer.from([...field(1, BigInt(timeoutNow)), ...field(2, id), ...field(3, id)]);
  const reply = await call({
    ...{ socketPath, path: "/raft", method: "POST", signal, body: message },
    headers: {
      "content-type": "application/protobuf",
      "x-etcd-cluster-id": cluster,
      "x-server-from": id.toString(16),
      "x-server-version": version,
    },
  });
  const replyText = await readBody(reply, replyLimit);
  if (reply.statusCode !== 204)
    throw new Error(`etcd answered ${reply.statusCode}: ${replyText.slice(0, 200)}`);
  return true;
}

/** Encodes an integer field in protobuf: the tag and a varint. */
function field(number: number, value: bigint): number[] {
  const bytes = [number << 3];
  let left = value;
  for (; left > 127n; left >>= 7n) bytes.push(Number(left & 127n) | 128);
  return [...bytes, Number(left)];
}

interface Call {
  readonly socketPath: string;
  readonly path: string;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  readonly signal: AbortSignal;
}

function call({ body, ...options }: Call): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = request({ ...options, agent: false }, resolve);
    sent.on("error", reject);
    sent.end(body);
  });
}
