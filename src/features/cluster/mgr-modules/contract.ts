import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text } from "#api/contract/shape.ts";

const port = z.int().min(1024).max(65_534);
const pem = z.string().min(1).max(131_072);

export const enableDashboardRequest = z.strictObject({
  ssl_port: port
    .optional()
    .describe(
      "HTTPS port of the dashboard on the managers (default: the current port, or 8443 if none is set)",
    ),
  ssl_certificate: pem
    .optional()
    .describe("PEM or base64-encoded PEM; if omitted, Ceph generates a self-signed certificate"),
  ssl_private_key: pem.optional(),
  new_password: flag("generate and show a new password for the user admin"),
});
export const enablePrometheusRequest = z.strictObject({
  port: port
    .optional()
    .describe("port for the metrics on the managers (default: the current port, or 9283 if none is set)"),
});
const disableModuleRequest = z.strictObject({});

/** The dashboard, or the figures for Prometheus, of whichever manager is active. */
export const moduleReport = z.object({
  enabled: z.boolean(),
  port: z.int().nullable(),
  urls: z
    .array(text)
    .describe("the URL on the virtual IP if there is one, followed by the URL on the active manager"),
  /** Made now, and kept nowhere: told once. */
  user: z.string().nullable(),
  password: z.string().nullable(),
});
export type ModuleReport = Shape<typeof moduleReport>;

export const moduleEndpoints = {
  dashboard: {
    summary: "Ceph's dashboard: whether it is enabled, and where it is",
    reply: moduleReport,
  },
  enableDashboard: {
    summary:
      "Enable Ceph's dashboard, with a certificate and a user. A generated password is shown only in this reply",
    body: enableDashboardRequest,
    reply: moduleReport,
  },
  disableDashboard: {
    summary: "Disable the Ceph dashboard; its users and settings are kept",
    body: disableModuleRequest,
    reply: moduleReport,
  },
  prometheus: {
    summary: "Ceph's metrics for Prometheus: whether they are enabled, and where they are",
    reply: moduleReport,
  },
  enablePrometheus: {
    summary: "Export Ceph's metrics for Prometheus from the managers",
    body: enablePrometheusRequest,
    reply: moduleReport,
  },
  disablePrometheus: {
    summary: "Stop exporting Ceph's metrics for Prometheus",
    body: disableModuleRequest,
    reply: moduleReport,
  },
} as const satisfies Record<string, Endpoint>;
