import { randomBytes } from "node:crypto";
import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { whileLoading } from "../../ceph/command/while-refused.ts";
import { tolerate } from "../../ceph/command/words.ts";
import { listens } from "../../ceph/daemons/listens.ts";
import { waitUntil } from "../../ceph/daemons/wait-until.ts";
import { panelPorts } from "../../ceph/plan/panels.ts";
import { failOver, managers } from "../../control/services/fail-over.ts";
import { givenPair, parseCertificate } from "../../control/services/given-certificate.ts";
import { desiredSpec } from "../../control/services/service-kind.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { hostPort } from "../../ids/host-port.ts";
import type { Call } from "../../node/call.ts";
import type { Handler } from "../../node/feature.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { finishOn } from "../../node/member-job.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { activeVirtualIp } from "../../node/services/placed-report.ts";
import { assertInstalled, managerModules, missingOn } from "../../node/services/service-packages.ts";
import type { PanelReport } from "./contract.ts";

type Panel = "dashboard" | "prometheus";
type ManagerModule = Panel | "microceph" | "nfs";

const callMs = 30_000;
/** Milliseconds that managers have to load a module and to listen. */
const servingMs = 90_000;
const user = "admin";
/** Milliseconds that a manager has to start and to say what modules it has. */
const managerMs = 90_000;
/** Milliseconds that a manager has to start anew. */
const restartMs = 120_000;
/** Milliseconds until the monitors know what a manager that was started anew can do. */
const loadingMs = 30_000;
const modulesSchema = z.object({
  enabled_modules: z.array(z.string()).default([]),
});

/** Where it is, and whether it is enabled: by Ceph's own word. */
export async function panelReport(panel: Panel, { ceph, cluster, signal }: Call): Promise<PanelReport> {
  const call = { deadlineMs: callMs, signal };
  const enabled = await isEnabled(ceph, panel, call);
  const port = panelPorts(cluster.document.view().services)[panel] ?? null;
  const address = await activeAddress(cluster, call);
  const scheme = panel === "dashboard" ? "https" : "http";
  const path = panel === "dashboard" ? "/" : "/metrics";
  const virtualIp = activeVirtualIp(cluster);
  const vip = virtualIp?.services.includes("dashboard") ? virtualIp.address : null;
  const url = (host: string | null, at: number): string[] =>
    host === null ? [] : [`${scheme}://${hostPort(host, at)}${path}`];
  const urls = !enabled || port === null ? [] : [...url(vip, port + 1), ...url(address, port)];
  return { enabled, port: enabled ? port : null, urls, user: null, password: null };
}

async function isEnabled(ceph: CephCommands, panel: ManagerModule, call: CallOptions): Promise<boolean> {
  return modulesSchema.parse(await ceph.run(["mgr", "module", "ls"], call)).enabled_modules.includes(panel);
}

/**
 * Ceph's dashboard, with TLS and a user. Run again it completes. Throws MISSING_PROGRAM where managers do not have it,
 * USAGE, DEADLINE_EXCEEDED.
 */
export const enableDashboard: Handler<"enableDashboard"> = async (asked, request) => {
  const { ceph, daemon, signal } = request;
  const call = { deadlineMs: callMs, signal };
  const given = givenPair(asked);
  const pair = given === null ? null : parseCertificate(given, daemon.now());
  await enableOrchestrator(ceph, call);
  const port = await enable("dashboard", asked.ssl_port, request);
  const hasOne = (await ceph.secret("mgr/dashboard/crt", call)) !== undefined;
  if (pair !== null) {
    await whileLoading(
      () => ceph.runWithInput(["dashboard", "set-ssl-certificate"], pair.certificate, call),
      signal,
    );
    await ceph.runWithInput(["dashboard", "set-ssl-certificate-key"], pair.key, call);
  } else if (!hasOne) {
    await whileLoading(() => ceph.run(["dashboard", "create-self-signed-cert"], call), signal);
  }
  if (pair !== null && hasOne) await reload(ceph, "dashboard", call);
  const password = await whileLoading(() => ensureUser(ceph, asked.new_password, call), signal);
  await serving(port, request);
  const report = await panelReport("dashboard", request);
  return { ...report, user, password };
};

/**
 * What the dashboard's pages ask. Clusters have it from the start, but for those of an older version, whose managers know
 * it once they were restarted.
 */
export async function enableOrchestrator(ceph: CephCommands, call: CallOptions): Promise<void> {
  for (const name of ["microceph", "nfs"] as const) {
    if ((await isEnabled(ceph, name, call)) || (await managersWithout(ceph, name, call)).length > 0) continue;
    await ceph.run(["mgr", "module", "enable", name], call);
  }
}

/** The figures of the manager that is active, for Prometheus. Throws as `enableDashboard`. */
export const enablePrometheus: Handler<"enablePrometheus"> = async (asked, request) => {
  const port = await enable("prometheus", asked.port, request);
  await serving(port, request);
  return panelReport("prometheus", request);
};

/** Idempotent; users, certificate and settings of the dashboard stay. */
export async function disablePanel(panel: Panel, request: Call): Promise<PanelReport> {
  await request.ceph.run(["mgr", "module", "disable", panel], { deadlineMs: callMs, signal: request.signal });
  request.cluster.document.setService(panel, null);
  return panelReport(panel, request);
}

const known = z.array(z.object({ name: z.string() })).default([]);
const managersSchema = z.object({
  active_name: z.string().default(""),
  available_modules: known,
  standbys: z.array(z.object({ name: z.string(), available_modules: known })).default([]),
});

/**
 * Handles of the managers that do not know a module: it was installed after they had started. Until a manager has said
 * what modules it has, the monitors refuse their settings as unknown. Throws DEADLINE_EXCEEDED without a manager.
 */
export async function managersWithout(
  ceph: Pick<CephCommands, "mgrStat" | "run">,
  panel: ManagerModule,
  call: CallOptions,
): Promise<string[]> {
  const look = async (): Promise<string[] | undefined> => {
    if (!(await ceph.mgrStat(call)).available) return undefined;
    const { active_name, standbys, ...active } = managersSchema.parse(await ceph.run(["mgr", "dump"], call));
    if (active.available_modules.length === 0) return undefined;
    return [...standbys, { name: active_name, ...active }]
      .filter(({ available_modules }) => !available_modules.some(({ name }) => name === panel))
      .map(({ name }) => name);
  };
  return waitUntil("a manager to report its modules", look, {
    ...call,
    deadlineMs: managerMs,
    intervalMs: 500,
  });
}

/**
 * Have every manager know a module. Throws MISSING_PROGRAM where it is not installed, before anything is changed,
 * DEADLINE_EXCEEDED where a manager does not load it.
 */
async function haveModule(cluster: MemberContext, panel: Panel, signal: AbortSignal): Promise<void> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const without = await managersWithout(ceph, panel, call);
  if (without.length === 0) return;
  const members = namedMembers(cluster).filter(({ handle }) => without.includes(handle));
  await assertInstalled(managerModules[panel], { members, ask: ({ id }) => missingOn(cluster, id, signal) });
  for (const handle of without) {
    const member = members.find((one) => one.handle === handle);
    if (member === undefined) continue;
    await failOver(ceph, "mgr", handle, call);
    await finishOn(cluster, member.id, "/1.0/services/mgr/restart", { deadlineMs: restartMs, signal });
  }
  const look = async (): Promise<true | undefined> =>
    (await managersWithout(ceph, panel, call)).length === 0 ? true : undefined;
  await waitUntil(`the managers to load their module ${panel}`, look, {
    deadlineMs: loadingMs,
    intervalMs: 500,
    signal,
  });
}

async function enable(
  panel: Panel,
  asked: number | undefined,
  { ceph, cluster, signal }: Call,
): Promise<number> {
  const call = { deadlineMs: callMs, signal };
  const { services } = cluster.document.view();
  const before = panelPorts(services)[panel];
  const port = asked ?? before ?? (panel === "dashboard" ? 8443 : 9283);
  const others = [
    ...cluster.deps.cephNode.kinds.services.flatMap((kind) => {
      const spec = desiredSpec(kind, services);
      return (spec && kind.listensAt?.(kind.configFor(spec, null)).ports) ?? [];
    }),
    ...Object.entries(panelPorts(services)).flatMap(([name, one]) => (name === panel ? [] : [one, one + 1])),
  ];
  const taken = [port, port + 1].find((one) => others.includes(one));
  if (taken !== undefined) {
    throw new MicrocephError(
      "USAGE",
      `port ${taken} is used by another service: choose a different port for the ${panel} service`,
    );
  }
  await haveModule(cluster, panel, signal);
  const was = await isEnabled(ceph, panel, call);
  const option = panel === "dashboard" ? "ssl_server_port" : "server_port";
  await ceph.configSet("mgr", `mgr/${panel}/${option}`, String(port), call);
  if (!was) await ceph.run(["mgr", "module", "enable", panel], call);
  else if (before !== port) await reload(ceph, panel, call);
  // Told last: an ingress passes it on from now on.
  cluster.document.setService(panel, { port });
  cluster.wake(panel);
  return port;
}

/** A module reads certificate and port only when it is loaded. */
async function reload(ceph: CephCommands, panel: Panel, call: CallOptions): Promise<void> {
  await ceph.run(["mgr", "module", "disable", panel], call);
  await ceph.run(["mgr", "module", "enable", panel], call);
}

/** The password of the user, when one was made. */
async function ensureUser(ceph: CephCommands, another: boolean, call: CallOptions): Promise<string | null> {
  const known = await ceph
    .run(["dashboard", "ac-user-show", user], call)
    .then(() => true, tolerate("ENOENT"));
  if (known && !another) return null;
  // What the dashboard asks of a password besides its length: letters of both kinds, digits, a sign.
  const password = `${randomBytes(18).toString("base64url")}-aA1`;
  const words = known
    ? ["dashboard", "ac-user-set-password", user]
    : ["dashboard", "ac-user-create", user, "administrator"];
  await ceph.runWithInput(words, password, call);
  return password;
}

/** Where the active manager is; null while there is none. */
async function activeAddress(cluster: MemberContext, call: CallOptions): Promise<string | null> {
  const { active } = await managers(commandsOf(cluster), call);
  const host = namedMembers(cluster).find(({ handle }) => handle === active);
  return host === undefined ? null : cluster.publicAddress(host.id);
}

/** Wait until the active manager listens there. */
async function serving(port: number, { cluster, signal }: Call): Promise<void> {
  const look = async (): Promise<true | undefined> => {
    const host = await activeAddress(cluster, { deadlineMs: callMs, signal });
    return host !== null && (await listens({ host, port })) ? true : undefined;
  };
  const wait = { deadlineMs: servingMs, intervalMs: 500, signal };
  await waitUntil(`the active manager to listen on port ${port}`, look, wait);
}
