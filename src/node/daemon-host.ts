import type { Logger } from "pino";

/** The services that the process (`main.ts`) provides to its daemon. */
export interface DaemonHost<Daemon> {
  readonly log: Logger;
  /** Stops the daemon, and starts a new daemon in the same process. */
  readonly onReset: () => Promise<Daemon>;
  /** Restarts the whole process, unless a job is running. */
  readonly restartIfIdle: (reason: string) => void;
}
