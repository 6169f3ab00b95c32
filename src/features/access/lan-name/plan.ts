import type { Announcement } from "#control/services/announcement.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { PlacedDaemon } from "#control/services/placed-daemons.ts";
import type { KindRegistry } from "#control/services/registry.ts";
import { isDialable } from "#discovery/core/addresses.ts";
import { fitsTextRecord } from "#discovery/core/shared-name.ts";
import { canonicalAddress } from "#ids/address.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";

/** Bounds the size of the announcements. More services of one type would not help anybody who browses. */
const maxInstancesOfType = 32;

/** A member that is online and has an address in the public network. */
export interface Host {
  readonly handle: string;
  readonly address: string;
  readonly inMaintenance: boolean;
  readonly facts: Partial<NodeFacts>;
}

export interface PlanInput<Member extends Host> {
  readonly hosts: readonly Member[];
  readonly kinds: KindRegistry;
  readonly services: DesiredServices;
  readonly daemons: readonly Pick<PlacedDaemon, "type" | "handle" | "body" | "open">[];
  /** Null if the web page is not served. */
  readonly pagePort: number | null;
  /** Present while clients cannot use the virtual IP. `standIn` is the member's address that replaces it. */
  readonly bypass?: { readonly standIn: string | undefined } | undefined;
}

export type LocatedService = Announcement & { readonly address: string };

export interface NamePlan<Member extends Host = Host> {
  readonly announcer: Member;
  /** The address to which the name resolves. */
  readonly address: string;
  readonly isVirtualIp: boolean;
  readonly services: readonly LocatedService[];
  readonly warnings: readonly string[];
}

/**
 * Who announces the cluster's name, and what. Members with the same knowledge compute the same plan, so this needs no
 * quorum. Returns null if no member is online.
 */
export function planName<Member extends Host>(input: PlanInput<Member>): NamePlan<Member> | null {
  const front = input.bypass ? null : frontOf(input);
  const ranked = input.hosts
    .map((host) => ({ host, offers: offersOf(host, input, front) }))
    .map(({ host, offers }) => ({
      host,
      offers,
      windows: offers.some(({ windows }) => windows),
      types: new Set(offers.map(({ type }) => type)).size,
    }))
    .sort(
      (a, b) =>
        Number(b.windows) - Number(a.windows) ||
        b.types - a.types ||
        Number(a.host.inMaintenance) - Number(b.host.inMaintenance) ||
        (a.host.handle < b.host.handle ? -1 : 1),
    );
  const announcer = ranked[0]?.host;
  if (announcer === undefined) return null;
  const address = front?.address ?? input.bypass?.standIn ?? announcer.address;

  const page =
    input.pagePort === null ? [] : [{ type: "_https._tcp", port: input.pagePort, txt: ["path=/"], address }];
  const offers: LocatedService[] = [...page, ...ranked.flatMap((one) => one.offers)];
  const distinct = [...Map.groupBy(offers, ({ type, suffix }) => `${type} ${suffix}`).values()].flatMap(
    (same) => same.slice(0, 1),
  );
  const types = [...Map.groupBy(distinct, ({ type }) => type)].map(([type, all]) => {
    const kept = all.filter(fitsTextRecord).slice(0, maxInstancesOfType);
    return { type, kept, omitted: all.length - kept.length };
  });
  return {
    announcer,
    address,
    isVirtualIp: front !== null,
    services: types.flatMap(({ kept }) => kept),
    warnings: types
      .filter(({ omitted }) => omitted > 0)
      .map(
        ({ type, omitted }) =>
          `${omitted} of the ${type} services cannot be announced: at most ${maxInstancesOfType} services of one type can be announced, and each path must be at most 250 bytes long`,
      ),
  };
}

interface Front {
  readonly address: string;
  readonly isServed: boolean;
  /** The port at which the virtual IP offers a service; null if it does not forward to the service. */
  readonly portOf: (service: string, tls: boolean) => number | null;
}

/** The virtual IP counts while it is deployed anywhere, because it keeps working on a host whose microcephd is stopped. */
function frontOf(input: PlanInput<Host>): Front | null {
  const { kinds, services, daemons, hosts } = input;
  const kind = kinds.services.find(({ virtualIp }) => virtualIp !== undefined);
  const virtualIp = kinds.virtualIp(services);
  if (kind === undefined || virtualIp === null) return null;
  const deployed = daemons.filter(({ type, open }) => type === kind.type && !open);
  const serving = deployed.find((daemon) => hosts.some((host) => serves(host, daemon)));
  const body = (serving ?? deployed[0])?.body;
  if (body === undefined) return null;
  const config = kind.config.parse(body);
  return {
    address: canonicalAddress(kind.listensAt?.(config).address ?? virtualIp.address),
    isServed: serving !== undefined,
    portOf: (service, tls) =>
      virtualIp.services.includes(service) ? (kind.forwardedPort?.(config, service, tls) ?? null) : null,
  };
}

function serves({ handle, facts, inMaintenance }: Host, daemon: PlanInput<Host>["daemons"][number]): boolean {
  const isFailing =
    facts.failing?.includes(daemon.type) ||
    facts.notAnswering?.some(({ service }) => service === daemon.type);
  return daemon.handle === handle && !daemon.open && !inMaintenance && !isFailing;
}

/** What the working daemons of one host offer, at the addresses and ports that clients should use. */
function offersOf(
  host: Host,
  { kinds, services, daemons, bypass }: PlanInput<Host>,
  front: Front | null,
): LocatedService[] {
  const facts = bypass ? { ...host.facts, virtualIps: [] } : host.facts;
  return kinds.services.flatMap((kind) => {
    const daemon = daemons.find((one) => one.type === kind.type && serves(host, one));
    if (daemon === undefined || kind.announce === undefined) return [];
    const context = { services, virtualIp: kinds.virtualIp(services), facts };
    return kind
      .announce(kind.config.parse(daemon.body), context)
      .map((offer): LocatedService => {
        const port = front?.portOf(kind.type, offer.tls === true) ?? null;
        if (front !== null && port !== null) return { ...offer, address: front.address, port };
        return { ...offer, address: canonicalAddress(offer.address ?? host.address) };
      })
      .filter(({ address }) => isDialable(address) && (address !== front?.address || front.isServed));
  });
}
