import { hostPort } from "#ids/host-port.ts";
import { fieldsOf, type Json } from "#ids/json.ts";

/** The manager modules that serve HTTP. Only the active manager serves them. */
export const httpModules = ["dashboard", "prometheus"] as const;
export type HttpModule = (typeof httpModules)[number];

export function httpModuleUrl(mgrModule: HttpModule, host: string, port: number): string {
  const authority = hostPort(host, port);
  return mgrModule === "dashboard" ? `https://${authority}/` : `http://${authority}/metrics`;
}

/** The configured ports of these modules, from the document. The ingress listens on the next higher port. */
export function httpModulePorts(
  services: Readonly<Record<string, Json>>,
): Partial<Record<HttpModule, number>> {
  return Object.fromEntries(
    httpModules.flatMap((mgrModule) => {
      const { port } = fieldsOf(services[mgrModule]);
      return Number.isInteger(port) && Number(port) > 0 && Number(port) < 65_535
        ? [[mgrModule, Number(port)]]
        : [];
    }),
  );
}
