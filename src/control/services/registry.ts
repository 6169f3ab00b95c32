import { MicrocephError } from "#errors/microceph-error.ts";
import { coreKinds } from "./core-kinds.ts";
import type { DaemonKind, DesiredServices, VirtualIp } from "./daemon-kind.ts";
import { desiredSpec, type ServiceKind } from "./service-kind.ts";

/** The kinds of daemons that this version can run: Ceph's managers and metadata servers, and the features' services. */
export class KindRegistry {
  /** The services, in the order in which an upgrade restarts them. */
  readonly services: readonly ServiceKind[];
  readonly daemons: readonly DaemonKind[];

  constructor(services: readonly ServiceKind[]) {
    this.services = services;
    this.daemons = [...coreKinds, ...services];
  }

  /** Throws NOT_FOUND. */
  daemon(type: string): DaemonKind {
    return named(this.daemons, type);
  }

  /** Throws NOT_FOUND. */
  service(type: string): ServiceKind {
    return named(this.services, type);
  }

  /** The type of the daemon that a unit such as `osd.3` belongs to. */
  typeOfUnit(unit: string): string {
    const [name = unit] = unit.split(".");
    return this.services.find(({ extraUnits }) => extraUnits?.includes(name))?.type ?? name;
  }

  /** The configured virtual IP; null if there is none. */
  virtualIp(services: DesiredServices): VirtualIp | null {
    const kind = this.services.find((one) => one.virtualIp !== undefined);
    const spec = kind === undefined ? null : desiredSpec(kind, services);
    return spec === null ? null : (kind?.virtualIp?.(spec) ?? null);
  }
}

function named<Kind extends DaemonKind>(kinds: readonly Kind[], type: string): Kind {
  const kind = kinds.find((one) => one.type === type);
  if (kind !== undefined) return kind;
  throw new MicrocephError("NOT_FOUND", `this version of microcephd has no service of the type ${type}`, {
    hint: "Install the same version of MicroCeph Mesh on all members.",
    data: { service: type },
  });
}
