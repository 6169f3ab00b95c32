import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";

/**
 * Logs an error that nothing has caught, and ends the process. A fault in a background task must not go unnoticed.
 * Exiting is always safe, because the daemon is designed to recover from a crash at any point.
 */
export function exitOnUncaughtErrors(log: Logger): void {
  const exit = (error: unknown): never => {
    log.fatal(
      { error: messageOf(error), stack: error instanceof Error ? error.stack : undefined },
      "unhandled",
    );
    process.exit(1);
  };
  process.on("unhandledRejection", exit);
  process.on("uncaughtException", exit);
}
