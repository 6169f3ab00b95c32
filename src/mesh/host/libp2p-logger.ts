import type { ComponentLogger, Logger } from "@libp2p/interface";

const nothing = (): void => undefined;
const silent: Logger = Object.assign(() => undefined, {
  error: nothing,
  trace: nothing,
  enabled: false,
  newScope: () => silent,
});

/**
 * libp2p's option `logger`. Its own one prints only with DEBUG set, yet makes several loggers for each stream, and
 * each of them asks the kernel whether standard error is a terminal.
 */
export function libp2pLogger(): { readonly logger?: ComponentLogger } {
  return process.env.DEBUG ? {} : { logger: { forComponent: () => silent } };
}
