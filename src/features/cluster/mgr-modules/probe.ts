import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { type HttpModule, httpModulePorts } from "#ceph/plan/http-modules.ts";
import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { probeHttp } from "#control/services/probes.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";

type ModuleHost = ReadsDocument & Pick<MemberContext, "deps" | "handle">;

export interface ModuleEndpoint {
  readonly host: string;
  readonly port: number;
}

/** Probes the dashboard or the Prometheus endpoint, if it is enabled and this node runs the active manager. */
export async function probeModule(
  mgrModule: HttpModule,
  member: ModuleHost,
  signal: AbortSignal,
): Promise<ProbeFailure | null> {
  const endpoint = await localEndpoint(mgrModule, member, signal);
  return endpoint === null ? null : probeHttp({ ...endpoint, tls: mgrModule === "dashboard" }, signal);
}

/** Where a module listens on this node; null unless the module is enabled and this node runs the active manager. */
export async function localEndpoint(
  mgrModule: HttpModule,
  { deps, document, handle }: ModuleHost,
  signal: AbortSignal,
): Promise<ModuleEndpoint | null> {
  const { access, deps: node } = deps.cephNode;
  const port = httpModulePorts(document.view().services)[mgrModule];
  if (port === undefined || access === null) return null;
  // Only the active manager has this command.
  const isActive = await askAdminSocket(
    node.paths.adminSocket("mgr", handle),
    { prefix: "mgr_status" },
    { signal },
  ).then(
    () => true,
    () => false,
  );
  const host = isActive ? node.addressIn(access.publicNetwork) : null;
  return host === null ? null : { host, port };
}
