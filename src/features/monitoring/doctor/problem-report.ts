// Collects what a maintainer needs to understand a problem. It needs neither a quorum nor Ceph.
import { z } from "zod";
import { job } from "#api/contract/jobs.ts";
import type { ForwardRequest } from "#api/handlers.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { currentIncidents } from "#features/monitoring/incidents/current.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { meshStatusOf } from "#node/mesh-status.ts";
import type { NodeContext } from "#node/node-context.ts";
import { withoutSecrets } from "#process/redact.ts";
import { productVersion } from "#version/version.ts";
import { doctorEndpoints, type NodeLogs } from "./contract.ts";
import { nodeLogs } from "./node-logs.ts";

const timeoutMs = 15_000;

/** A job's step, result and message can name users' files. */
const jobs = z.array(
  job
    .pick({ kind: true, state: true, progress: true, createdAt: true, updatedAt: true })
    .extend({ error: z.object({ code: z.string() }).nullable() }),
);

function section(title: string, text: string): string {
  return `===== ${title} =====\n${text.trimEnd()}\n\n`;
}

function jsonText(value: unknown): string {
  return withoutSecrets(JSON.stringify(value, null, 1));
}

function logsText(node: string, logs: NodeLogs): string {
  return logs.map(({ name, text }) => section(`${node}: ${name}`, text)).join("");
}

/** Each member reports its own view, because the views differ when the cluster is split. */
async function memberText(
  name: string,
  read: (request: ForwardRequest) => Promise<unknown>,
): Promise<string> {
  const part = (
    title: string,
    request: ForwardRequest,
    render: (answer: unknown) => string,
  ): Promise<string> =>
    read(request)
      .then(render)
      .catch((error: unknown) =>
        section(`${name}: ${title}`, `not available: ${withoutSecrets(messageOf(error))}`),
      );
  const json = (title: string, request: ForwardRequest, schema: z.ZodType = z.unknown()): Promise<string> =>
    part(title, request, (answer) => section(`${name}: ${title}`, jsonText(schema.parse(answer))));
  const parts = await Promise.all([
    json("versions", requestFor("programs", {})),
    json("status and incidents", requestFor("status", {})),
    json("history", requestFor("history", { limit: 100 })),
    json("jobs", requestFor("jobs", {}), jobs),
    part("logs", requestFor("nodeLogs", {}), (answer) =>
      logsText(name, doctorEndpoints.nodeLogs.reply.parse(answer)),
    ),
  ]);
  return parts.join("");
}

export async function problemReport(daemon: NodeContext, signal: AbortSignal): Promise<string> {
  const { cluster, settings } = daemon;
  const origin = `Collected by ${settings.name} at ${new Date(daemon.now()).toISOString()}.`;
  const heading = section("MicroCeph Mesh problem report", origin);
  if (cluster === null) {
    const status = jsonText({
      version: productVersion,
      ...meshStatusOf(daemon),
      incidents: currentIncidents(daemon),
    });
    const logs = logsText(settings.name, await nodeLogs(settings.stateDir, signal));
    return heading + section(`${settings.name}: status and incidents`, status) + logs;
  }
  const members = namedMembers(cluster).map(({ id, name, alive }) =>
    alive
      ? memberText(name, (request) => askMember(cluster, id, request, { deadlineMs: timeoutMs, signal }))
      : section(name, "This member is offline."),
  );
  return heading + (await Promise.all(members)).join("");
}
