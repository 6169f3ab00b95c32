import type { Incident } from "#features/monitoring/incidents/contract.ts";

/** The virtual IP can move an open page to an older member, which words its incidents only for a terminal. */
export function plainIncident({
  plain,
  title,
  data,
  services,
  automatic,
  action,
}: Incident): NonNullable<Incident["plain"]> {
  return (
    plain ?? {
      title,
      data: data?.text ?? null,
      effects: [...services, ...(automatic === null ? [] : [automatic])],
      advice: { ...action, buttons: [] },
    }
  );
}
