import { connect } from "node:net";
import type { ProbeFailure } from "../../../control/services/daemon-kind.ts";
import { connectionFailure, probeTimeoutMs, silentAt } from "../../../control/services/probes.ts";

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
  const { promise, resolve } = Promise.withResolvers<ProbeFailure | null>();
  const socket = connect({ host, port, timeout: probeTimeoutMs, signal }, () =>
    socket.write(negotiateRequest()),
  );
  const end = (failure: ProbeFailure | null): void => {
    resolve(failure);
    socket.destroy();
  };
  const wrongAnswer = { problem: `does not answer as an SMB server on port ${port}` };
  let reply = Buffer.alloc(0);
  socket.on("data", (part: Buffer) => {
    reply = Buffer.concat([reply, part]);
    const header = reply.subarray(frameBytes);
    if (header.length < headerBytes) return;
    const isSuccess = header.indexOf(protocolId) === 0 && header.readUInt32LE(statusOffset) === 0;
    end(isSuccess ? null : wrongAnswer);
  });
  socket.on("end", () => end(wrongAnswer));
  socket.on("timeout", () => end(silentAt(port)));
  socket.on("error", (error) => end(connectionFailure(port, error)));
  return promise;
}
