import { coreOrder, type RollingFacts, shortVersion } from "#ceph/plan/rolling.ts";

export interface TrialStep {
  readonly type: string;
  readonly id: string;
  readonly host: string;
}

export interface TrialService {
  readonly type: string;
  /** True for a daemon that is part of Ceph. */
  readonly isCephs: boolean;
  readonly providesVirtualIp: boolean;
}

/**
 * Sorts the daemons for their trials. Services come first, because they can always return to the previous version. The
 * ingress leads, because a gateway that moves with the virtual IP starts from the previous version. The file
 * gateways follow at once, so that the grace periods of their move and of their trial overlap. With another version of
 * Ceph, Ceph's own services come last, because they call code in the OSDs. Standbys precede active daemons.
 * @param holders the hosts that hold the virtual IP
 */
export function inTrialOrder(
  steps: readonly TrialStep[],
  { daemons, installed }: Pick<RollingFacts, "daemons" | "installed">,
  services: readonly TrialService[],
  holders: readonly string[],
): TrialStep[] {
  const changesCeph = daemons.some(
    ({ type, host, running }) =>
      coreOrder.includes(type) && shortVersion(installed.get(host) ?? running) !== shortVersion(running),
  );
  const order = [
    ...services.filter(({ providesVirtualIp }) => providesVirtualIp),
    ...services.filter(({ isCephs }) => !isCephs),
    ...(changesCeph ? [] : services),
    ...coreOrder.map((type) => ({ type })),
    ...services,
  ].map(({ type }) => type);
  const isActive = ({ type, id, host }: TrialStep): boolean =>
    coreOrder.includes(type)
      ? daemons.some((one) => one.type === type && one.id === id && one.active)
      : holders.includes(host);
  return steps.toSorted(
    (a, b) =>
      order.indexOf(a.type) - order.indexOf(b.type) ||
      Number(isActive(a)) - Number(isActive(b)) ||
      `${a.host} ${a.id}`.localeCompare(`${b.host} ${b.id}`, "en", { numeric: true }),
  );
}
