import type { FastifyRequest } from "fastify";
import type { MicrocephError } from "#errors/microceph-error.ts";
import type { MaintenanceReport } from "#features/cluster/maintenance/contract.ts";
import type { RouteName } from "#features/routes.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { Envelope } from "./contract/envelope.ts";
import { asyncReply, syncReply } from "./envelopes.ts";

/** Recognises the HTTP libraries of the charm and of microcluster, and the tool that runs MicroCeph's API tests. */
export function isMicrocephClient({ headers }: Pick<FastifyRequest, "headers">): boolean {
  return /^(?:python-requests|Go-http-client|hurl)\//.test(headers["user-agent"] ?? "");
}

/** They send these whether or not they are set. */
const alwaysSent = ["dry_run", "check_only", "ignore_check"];

/**
 * One object serves MicroCeph's clients and ours, except for maintenance: they read a list of steps there. Whether this
 * is such a request as they make it; asked before validation fills in defaults.
 */
export function wantsSteps(
  route: RouteName,
  { headers, body }: Pick<FastifyRequest, "headers" | "body">,
): boolean {
  return (
    route === "maintenance" &&
    isMicrocephClient({ headers }) &&
    alwaysSent.every((key) => Object.hasOwn(body ?? {}, key))
  );
}

/** The answer to a caller that waited for a job. It names the job, too, for programs that follow `operation`. */
export function outcomeReply(
  outcome: { readonly id: string },
  asSteps: boolean,
): { readonly status: number; readonly body: Envelope } {
  const { operation } = asyncReply(outcome);
  if (!asSteps) return { status: 200, body: { ...syncReply(outcome), operation } };
  const { done, steps } = outcome as typeof outcome & MaintenanceReport;
  const body = { ...syncReply(steps.map((step) => ({ ...step, action: step.name }))), operation };
  // They take status 200 for leave to switch the host off.
  if (done) return { status: 200, body };
  const errors = steps.flatMap(({ error }) => (error === "" ? [] : [`(${error})`]));
  const error = `maintenance operations failed: [${errors.join(" ")}]`;
  return {
    status: 400,
    body: { ...body, type: "error", status: "", status_code: 0, error_code: 400, error },
  };
}

/** MicroCeph answers a dry run of `disk add` that it rejects with status 200. Returns undefined for any other error. */
export function rejectedDryRun(
  request: FastifyRequest,
  { code, message }: MicrocephError,
): Envelope | undefined {
  const isDryRun =
    `${request.method} ${request.routeOptions.url}` === "POST /1.0/disks" &&
    fieldsOf(request.body as Json).dry_run === true;
  if (!isDryRun || !isMicrocephClient(request) || (code !== "USAGE" && code !== "DISK_FULL"))
    return undefined;
  return syncReply({ validation_error: message, report: [], code });
}
