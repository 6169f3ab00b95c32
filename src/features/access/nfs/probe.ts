import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { probeTcp } from "#control/services/probes.ts";

const transactionId = 0x6d63_6570;
const lastFragment = 0x8000_0000;
const nfsProgram = 100_003;

/** The NULL procedure of NFS 4 without authentication, as one record (RFC 5531, sections 9 and 11). */
function nullCall(): Buffer {
  const [call, rpcVersion, nfsVersion, procedure, authNone] = [0, 2, 4, 0, [0, 0]];
  const words = [
    transactionId,
    call,
    rpcVersion,
    nfsProgram,
    nfsVersion,
    procedure,
    ...authNone,
    ...authNone,
  ];
  const record = Buffer.alloc(4 * (words.length + 1));
  for (const [index, word] of [lastFragment + 4 * words.length, ...words].entries()) {
    record.writeUInt32BE(word, 4 * index);
  }
  return record;
}

/** The record mark, the transaction ID, REPLY, MSG_ACCEPTED, an empty verifier and SUCCESS. */
const replyWords = [lastFragment + 24, transactionId, 1, 0, 0, 0, 0];

/** Asks an NFS server whether it answers. The call touches no file system, so it also works in the grace period. */
export function probeNfs(host: string, port: number, signal: AbortSignal): Promise<ProbeFailure | null> {
  return probeTcp(host, port, signal, {
    protocol: "NFS 4",
    request: nullCall(),
    replyBytes: 4 * replyWords.length,
    isValid: (reply) => replyWords.every((word, index) => reply.readUInt32BE(4 * index) === word),
  });
}
