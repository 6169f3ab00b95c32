import type { ComponentLogger, Logger } from "@libp2p/interface";

const nothing = (): void => undefined;
const silent: Logger = Object.assign(() => undefined, {
  error: nothing,
  trace: nothing,
  enabled: false,
  newScope: () => silent,
});

/**
 * Returns a silent `logger` option for libp2p, unless DEBUG is set. The default logger also prints only with DEBUG, but
 * it creates several loggers per stream, and each asks the kernel whether standard error is a terminal.
 */
export function libp2pLogger(): { readonly logger?: ComponentLogger } {
  return process.env.DEBUG ? {} : { logger: { forComponent: () => silent } };
}
