import type { FastifyRequest } from "fastify";
import type { MaintenanceReport } from "../features/maintenance/contract.ts";
import type { RouteName } from "../features/routes.ts";
import type { Envelope } from "./contract/envelope.ts";
import { syncReply } from "./envelopes.ts";

/** How the charm's HTTP library and microcluster's name themselves. */
const microcephClient = /^(?:python-requests|Go-http-client)\//;

/**
 * The answer to a caller that waited for a job. One object serves MicroCeph's clients and ours, except for maintenance:
 * they read a list of steps there, and take status 200 for leave to switch the host off.
 */
export function outcomeReply(
  route: RouteName,
  { headers }: Pick<FastifyRequest, "headers">,
  outcome: object,
): { readonly status: number; readonly body: Envelope } {
  if (route !== "maintenance" || !microcephClient.test(headers["user-agent"] ?? "")) {
    return { status: 200, body: syncReply(outcome) };
  }
  const { done, steps } = outcome as MaintenanceReport;
  const body = syncReply(steps.map((step) => ({ ...step, action: step.name })));
  if (done) return { status: 200, body };
  const errors = steps.flatMap(({ error }) => (error === "" ? [] : [`(${error})`]));
  const error = `maintenance operations failed: [${errors.join(" ")}]`;
  return {
    status: 400,
    body: { ...body, type: "error", status: "", status_code: 0, error_code: 400, error },
  };
}
