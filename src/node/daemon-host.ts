import type { Logger } from "pino";

/** What the process does for its daemon. */
export interface DaemonHost<Daemon> {
  readonly log: Logger;
  /** Stops the daemon, and starts another one in its place. */
  readonly onReset: () => Promise<Daemon>;
  /** Does the same with a new process, unless a job is running. */
  readonly restartIfIdle: (reason: string) => void;
}
