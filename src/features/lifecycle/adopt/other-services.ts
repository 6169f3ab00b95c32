import { z } from "zod";

const daemon = z.object({ metadata: z.object({ id: z.string().max(300), hostname: z.string().max(300) }) });
const serviceMap = z.object({
  services: z.record(z.string().max(64), z.object({ daemons: z.record(z.string(), z.unknown()) })),
});

/**
 * The gateways and mirror daemons in the answer of `ceph service dump` that this cluster did not place, such as `rgw on
 * n1`.
 */
export function foreignServices(
  answer: unknown,
  types: readonly string[],
  placed: readonly { readonly type: string; readonly handle: string }[],
): string[] {
  const { services } = serviceMap.parse(answer);
  const names = types.flatMap((type) => {
    const ours = placed.flatMap((one) => (one.type === type ? [one.handle, `${type}.${one.handle}`] : []));
    // The map also has a `summary` entry, which is not a daemon.
    return Object.values(services[type]?.daemons ?? {})
      .flatMap((one) => daemon.safeParse(one).data?.metadata ?? [])
      .flatMap(({ id, hostname }) => (ours.includes(id) ? [] : `${type} on ${hostname}`));
  });
  return [...new Set(names)];
}
