import type { Json } from "../../ids/json.ts";

/** Services of the managers that people look at: the one that is active serves. */
export const httpModules = ["dashboard", "prometheus"] as const;
export type HttpModule = (typeof httpModules)[number];

/** Ports on which managers serve, as the document wants it; the ingress listens on the next one. */
export function httpModulePorts(
  services: Readonly<Record<string, Json>>,
): Partial<Record<HttpModule, number>> {
  return Object.fromEntries(
    httpModules.flatMap((mgrModule) => {
      const spec = services[mgrModule];
      const port = spec !== null && typeof spec === "object" && !Array.isArray(spec) ? spec?.port : undefined;
      return Number.isInteger(port) && Number(port) > 0 && Number(port) < 65_535
        ? [[mgrModule, Number(port)]]
        : [];
    }),
  );
}
