import { z } from "zod";
import { openResponse, readBody } from "#process/http-request.ts";

/** The deadline for starting an election early. After a failure, etcd starts it by itself within a few seconds. */
const deadlineMs = 2_000;
const replyLimit = 64 * 1024;
/**
 * The `MessageType` in etcd's raftpb that starts an election immediately (TimeoutNow, Raft dissertation section 3.10).
 */
const timeoutNow = 14;

/** 64-bit IDs are kept as strings, because a JavaScript number would round them. */
const members = z.array(z.object({ id: z.string().regex(/^\d{1,20}$/) }));

/**
 * Makes the only member of an etcd cluster elect itself now, instead of after its random election timeout. The function
 * does nothing if the cluster has other members, including learners. If the function throws, etcd still elects itself
 * after the timeout.
 */
export function electLoneVoter(socketPath: string, version: string): Promise<boolean> {
  return sendTimeoutNow(socketPath, version, (ids) => (ids.length === 1 ? ids[0] : undefined));
}

/**
 * Sends Raft's TimeoutNow message to the peer socket of the local etcd. If that etcd is a follower, it starts an
 * election, and the other voters answer even if they still count on their leader. Raft is safe whenever an election
 * starts, so a needless message costs only time.
 * @param ownId picks the local etcd's ID from the IDs of all members, or returns undefined to send nothing
 * @returns whether the message was sent
 */
export async function sendTimeoutNow(
  socketPath: string,
  version: string,
  ownId: (ids: readonly string[]) => string | undefined,
): Promise<boolean> {
  const signal = AbortSignal.timeout(deadlineMs);
  const list = await openResponse({ socketPath, path: "/members", signal });
  const cluster = list.headers["x-etcd-cluster-id"];
  const found = members.parse(
    JSON.parse((await readBody(list, replyLimit)).replace(/"id":\s*(\d+)/g, '"id":"$1"')),
  );
  const own = ownId(found.map((member) => member.id));
  if (own === undefined || typeof cluster !== "string") return false;
  const id = BigInt(own);
  const message = Buffer.from([...field(1, BigInt(timeoutNow)), ...field(2, id), ...field(3, id)]);
  const headers = {
    "content-type": "application/protobuf",
    "x-etcd-cluster-id": cluster,
    "x-server-from": id.toString(16),
    "x-server-version": version,
  };
  const reply = await openResponse({ socketPath, path: "/raft", method: "POST", headers, signal }, message);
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
