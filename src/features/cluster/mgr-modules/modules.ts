import { randomBytes } from "node:crypto";
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import { listens } from "#ceph/daemons/listens.ts";
import { httpModulePorts, httpModuleUrl } from "#ceph/plan/http-modules.ts";
import { failOver, managers } from "#control/services/fail-over.ts";
import { givenPair, parseCertificate } from "#control/services/given-certificate.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import type { Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { activeVirtualIp } from "#node/services/active-virtual-ip.ts";
import { assertInstalled, managerModules, missingOn } from "#node/services/service-packages.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { ModuleReport } from "./contract.ts";
import { moduleEntry } from "./module-entry.ts";

type HttpModule = "dashboard" | "prometheus";
type ManagerModule = HttpModule | "microceph" | "nfs";

const callTimeoutMs = 30_000;
/** The time that a manager gets to load a module and to listen. */
const listenTimeoutMs = 90_000;
const user = "admin";
/** The time that a manager gets to start and to report its modules. */
const managerTimeoutMs = 90_000;
const restartTimeoutMs = 120_000;
/** The time that the monitors get to learn the modules of a restarted manager. */
const loadTimeoutMs = 30_000;
const modulesSchema = z.object({
  enabled_modules: z.array(z.string()).default([]),
});

/** Where a module serves, and whether Ceph reports it as enabled. */
export async function moduleReport(
  mgrModule: HttpModule,
  { ceph, cluster, signal }: Call,
): Promise<ModuleReport> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const enabled = await isEnabled(ceph, mgrModule, call);
  const port = httpModulePorts(cluster.document.view().services)[mgrModule] ?? null;
  const address = await activeAddress(cluster, call);
  const virtualIp = activeVirtualIp(cluster);
  const vip = virtualIp?.services.includes("dashboard") ? virtualIp.address : null;
  const url = (host: string | null, at: number): string[] =>
    host === null ? [] : [httpModuleUrl(mgrModule, host, at)];
  const urls = !enabled || port === null ? [] : [...url(vip, port + 1), ...url(address, port)];
  return { enabled, port: enabled ? port : null, urls, user: null, password: null };
}

export async function enabledModules(ceph: CephCommands, call: CallOptions): Promise<string[]> {
  return modulesSchema.parse(await ceph.run(["mgr", "module", "ls"], call)).enabled_modules;
}

async function isEnabled(ceph: CephCommands, mgrModule: ManagerModule, call: CallOptions): Promise<boolean> {
  return (await enabledModules(ceph, call)).includes(mgrModule);
}

/**
 * Enables Ceph's dashboard, with TLS and a user. An interrupted call completes when it is repeated. Throws
 * MISSING_PROGRAM if a manager's host lacks the module, USAGE, DEADLINE_EXCEEDED.
 */
export const enableDashboard: Handler<"enableDashboard"> = async (input, request) => {
  const { ceph, daemon, signal } = request;
  const call = { deadlineMs: callTimeoutMs, signal };
  const given = givenPair(input);
  const pair = given === null ? null : parseCertificate(given, daemon.now());
  await enableOrchestrator(ceph, call);
  const port = await enable("dashboard", input.ssl_port, request);
  const hasCertificate = (await ceph.secret("mgr/dashboard/crt", call)) !== undefined;
  if (pair !== null) {
    await whileLoading(
      () => ceph.runWithInput(["dashboard", "set-ssl-certificate"], pair.certificate, call),
      signal,
    );
    await ceph.runWithInput(["dashboard", "set-ssl-certificate-key"], pair.key, call);
  } else if (!hasCertificate) {
    await whileLoading(() => ceph.run(["dashboard", "create-self-signed-cert"], call), signal);
  }
  if (pair !== null && hasCertificate) await reload(ceph, "dashboard", call);
  const password = await whileLoading(() => ensureUser(ceph, input.new_password, call), signal);
  await waitUntilServing(port, request);
  const report = await moduleReport("dashboard", request);
  return { ...report, user, password };
};

/**
 * Enables the modules that the dashboard's pages query. New clusters have them from the start. In a cluster of an
 * earlier version, the managers know them only after a restart.
 */
export async function enableOrchestrator(ceph: CephCommands, call: CallOptions): Promise<void> {
  for (const name of ["microceph", "nfs"] as const) {
    if ((await isEnabled(ceph, name, call)) || (await managersWithout(ceph, name, call)).length > 0) continue;
    await ceph.run(["mgr", "module", "enable", name], call);
  }
}

/** Enables the active manager's Prometheus exporter. Throws the same errors as `enableDashboard`. */
export const enablePrometheus: Handler<"enablePrometheus"> = async (input, request) => {
  const port = await enable("prometheus", input.port, request);
  await exportDaemonCounters(request.ceph, { deadlineMs: callTimeoutMs, signal: request.signal });
  await waitUntilServing(port, request);
  return moduleReport("prometheus", request);
};

/** Ceph leaves the daemons' counters to ceph-exporter, which we do not run. A value that the owner has set stays. */
async function exportDaemonCounters(ceph: CephCommands, call: CallOptions): Promise<void> {
  const option = "mgr/prometheus/exclude_perf_counters";
  if ((await ceph.configGet("mgr", option, call)) !== undefined) return;
  // Ceph 16 lacks the option, and always exports the counters.
  await ceph.configSet("mgr", option, "false", call).catch(tolerate("EINVAL"));
}

/** Disables a module. The dashboard's users, certificate and settings are kept. Idempotent. */
export async function disableModule(mgrModule: HttpModule, request: Call): Promise<ModuleReport> {
  await request.ceph.run(["mgr", "module", "disable", mgrModule], {
    deadlineMs: callTimeoutMs,
    signal: request.signal,
  });
  moduleEntry(mgrModule).remove(request.cluster.document);
  return moduleReport(mgrModule, request);
}

const known = z.array(z.object({ name: z.string() })).default([]);
const managersSchema = z.object({
  active_name: z.string().default(""),
  available_modules: known,
  standbys: z.array(z.object({ name: z.string(), available_modules: known })).default([]),
});

/**
 * The handles of the managers that do not know a module, because it was installed after they started. This waits until
 * a manager has reported its modules, because until then the monitors reject their settings as unknown. Throws
 * DEADLINE_EXCEEDED if there is no manager.
 */
export async function managersWithout(
  ceph: Pick<CephCommands, "mgrStat" | "run">,
  mgrModule: ManagerModule,
  call: CallOptions,
): Promise<string[]> {
  const check = async (): Promise<string[] | undefined> => {
    if (!(await ceph.mgrStat(call)).available) return undefined;
    const { active_name, standbys, ...active } = managersSchema.parse(await ceph.run(["mgr", "dump"], call));
    if (active.available_modules.length === 0) return undefined;
    return [...standbys, { name: active_name, ...active }]
      .filter(({ available_modules }) => !available_modules.some(({ name }) => name === mgrModule))
      .map(({ name }) => name);
  };
  return waitUntil("a manager to report its modules", check, {
    ...call,
    deadlineMs: managerTimeoutMs,
    intervalMs: 500,
  });
}

/**
 * Restarts the managers that do not know a module. Throws MISSING_PROGRAM, before anything is changed, if the module is
 * not installed, and DEADLINE_EXCEEDED if a manager does not load it.
 */
async function ensureModuleKnown(
  cluster: KnowsMembers & RunsCephCommands & CallsMembers,
  mgrModule: HttpModule,
  signal: AbortSignal,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const without = await managersWithout(ceph, mgrModule, call);
  if (without.length === 0) return;
  const members = namedMembers(cluster).filter(({ handle }) => without.includes(handle));
  await assertInstalled(managerModules[mgrModule], {
    members,
    ask: ({ id }) => missingOn(cluster, id, signal),
  });
  for (const handle of without) {
    const member = members.find((one) => one.handle === handle);
    if (member === undefined) continue;
    await failOver(ceph, "mgr", handle, call);
    await runJobOn(cluster, member.id, requestFor("restartService", { service: "mgr" }), {
      deadlineMs: restartTimeoutMs,
      signal,
    });
  }
  const check = async (): Promise<true | undefined> =>
    (await managersWithout(ceph, mgrModule, call)).length === 0 ? true : undefined;
  await waitUntil(`the managers to load their module ${mgrModule}`, check, {
    deadlineMs: loadTimeoutMs,
    intervalMs: 500,
    signal,
  });
}

async function enable(
  mgrModule: HttpModule,
  requestedPort: number | undefined,
  { ceph, cluster, signal }: Call,
): Promise<number> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const { services } = cluster.document.view();
  const before = httpModulePorts(services)[mgrModule];
  const port = requestedPort ?? before ?? (mgrModule === "dashboard" ? 8443 : 9283);
  const others = [
    ...cluster.deps.cephNode.kinds.services.flatMap((kind) => {
      const spec = desiredSpec(kind, services);
      return (spec && kind.listensAt?.(kind.configFor(spec, null)).ports) ?? [];
    }),
    ...Object.entries(httpModulePorts(services)).flatMap(([name, one]) =>
      name === mgrModule ? [] : [one, one + 1],
    ),
  ];
  const taken = [port, port + 1].find((one) => others.includes(one));
  if (taken !== undefined) {
    throw new MicrocephError(
      "USAGE",
      `port ${taken} is used by another service: choose a different port for the ${mgrModule} service`,
    );
  }
  await ensureModuleKnown(cluster, mgrModule, signal);
  const wasEnabled = await isEnabled(ceph, mgrModule, call);
  const option = mgrModule === "dashboard" ? "ssl_server_port" : "server_port";
  await ceph.configSet("mgr", `mgr/${mgrModule}/${option}`, String(port), call);
  if (!wasEnabled) await ceph.run(["mgr", "module", "enable", mgrModule], call);
  else if (before !== port) await reload(ceph, mgrModule, call);
  // The document is written last, because the ingress forwards to the module from then on.
  moduleEntry(mgrModule).put(cluster.document, { port });
  cluster.wake(mgrModule);
  return port;
}

/** Reloads a module, because it reads its certificate and port only when it is loaded. */
async function reload(ceph: CephCommands, mgrModule: HttpModule, call: CallOptions): Promise<void> {
  await ceph.run(["mgr", "module", "disable", mgrModule], call);
  await ceph.run(["mgr", "module", "enable", mgrModule], call);
}

/** Creates the user or replaces its password. Returns the new password, or null if nothing was changed. */
async function ensureUser(
  ceph: CephCommands,
  wantsNewPassword: boolean,
  call: CallOptions,
): Promise<string | null> {
  const known = await ceph
    .run(["dashboard", "ac-user-show", user], call)
    .then(() => true, tolerate("ENOENT"));
  if (known && !wantsNewPassword) return null;
  // Besides a minimum length, the dashboard requires upper and lower case letters, a digit and a special character.
  const password = `${randomBytes(18).toString("base64url")}-aA1`;
  const args = known
    ? ["dashboard", "ac-user-set-password", user]
    : ["dashboard", "ac-user-create", user, "administrator"];
  await ceph.runWithInput(args, password, call);
  return password;
}

/** The address of the active manager; null while there is none. */
async function activeAddress(
  cluster: KnowsMembers & RunsCephCommands & Pick<MemberContext, "publicAddress">,
  call: CallOptions,
): Promise<string | null> {
  const { active } = await managers(commandsOf(cluster), call);
  const host = namedMembers(cluster).find(({ handle }) => handle === active);
  return host === undefined ? null : cluster.publicAddress(host.id);
}

/** Waits until the active manager listens on the port. */
async function waitUntilServing(port: number, { cluster, signal }: Call): Promise<void> {
  const check = async (): Promise<true | undefined> => {
    const host = await activeAddress(cluster, { deadlineMs: callTimeoutMs, signal });
    return host !== null && (await listens({ host, port })) ? true : undefined;
  };
  const wait = { deadlineMs: listenTimeoutMs, intervalMs: 500, signal };
  await waitUntil(`the active manager to listen on port ${port}`, check, wait);
}
