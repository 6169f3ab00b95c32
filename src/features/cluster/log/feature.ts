import type { Feature } from "#node/feature.ts";
import { getLogLevel, setLogLevel } from "#node/log-level.ts";
import { logEndpoints } from "./contract.ts";

/** How much this node's daemon logs. */
export const feature: Feature<typeof logEndpoints> = {
  endpoints: logEndpoints,
  handlers: {
    logLevel: (_, { daemon }) => getLogLevel(daemon),
    setLogLevel: ({ level }, { daemon }) => setLogLevel(daemon, level),
  },
};
