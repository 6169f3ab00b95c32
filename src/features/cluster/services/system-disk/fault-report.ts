import { connect } from "node:net";

/** A port in Ceph's range, which firewalls between members already allow. Ceph takes its ports from the other end. */
export const reportPort = 7552;
const timeoutMs = 3_000;

/** With `errors`, writes fail, or the file system has become read-only. */
export type SystemDiskFault = "hang" | "errors";

/**
 * The fault that a host's guard reports; null if it reports none or does not answer. The report is not authenticated,
 * so it may be shown to the operator, but must not trigger an action.
 */
export function readFault(host: string, port = reportPort): Promise<SystemDiskFault | null> {
  const { promise, resolve } = Promise.withResolvers<SystemDiskFault | null>();
  const socket = connect({ host, port, timeout: timeoutMs }).unref();
  const end = (fault: SystemDiskFault | null): void => {
    socket.destroy();
    resolve(fault);
  };
  socket.once("data", (line: Buffer) =>
    end((["hang", "errors"] as const).find((fault) => `${line}` === `system disk: ${fault}\n`) ?? null),
  );
  for (const event of ["close", "error", "timeout"]) socket.on(event, () => end(null));
  return promise;
}
