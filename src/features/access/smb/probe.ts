import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { probeTcp } from "#control/services/probes.ts";

const protocolId = Buffer.from("\xfeSMB", "latin1");
/** The length that precedes each message on TCP (MS-SMB2, section 2.1). */
const frameBytes = 4;
const headerBytes = 64;
const statusOffset = 8;
const negotiateBytes = 36;
const dialects = [0x0210, 0x0300, 0x0302];

/** An SMB2 NEGOTIATE request (MS-SMB2, sections 2.2.1.2 and 2.2.3). The fields that are not set here are zero. */
function negotiateRequest(): Buffer {
  const request = Buffer.alloc(frameBytes + headerBytes + negotiateBytes + 2 * dialects.length);
  request.writeUInt32BE(request.length - frameBytes);
  const header = request.subarray(frameBytes);
  protocolId.copy(header);
  header.writeUInt16LE(headerBytes, 4);
  const body = header.subarray(headerBytes);
  body.writeUInt16LE(negotiateBytes, 0);
  body.writeUInt16LE(dialects.length, 2);
  for (const [index, dialect] of dialects.entries()) body.writeUInt16LE(dialect, negotiateBytes + 2 * index);
  return request;
}

/** Asks an SMB server whether it answers. The request needs no password and touches no share. */
export function probeSmb(host: string, port: number, signal: AbortSignal): Promise<ProbeFailure | null> {
  return probeTcp(host, port, signal, {
    protocol: "SMB",
    request: negotiateRequest(),
    replyBytes: frameBytes + headerBytes,
    isValid: (reply) =>
      reply.indexOf(protocolId, frameBytes) === frameBytes &&
      reply.readUInt32LE(frameBytes + statusOffset) === 0,
  });
}
