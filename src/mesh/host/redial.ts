const initialDelayMs = 200;
const maxDelayMs = 30_000;

/**
 * The delay before the next dial after `failures` consecutive failures. It doubles from 0.2 s up to 30 s. Each delay is
 * shortened at random by up to a half, so that nodes that were disconnected together do not redial at the same time.
 */
export function redialDelayMs(failures: number, random: number): number {
  const full = Math.min(maxDelayMs, initialDelayMs * 2 ** Math.min(failures, 16));
  return full * (1 - random / 2);
}

/** Where a member can be dialled. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** The maximum number of a member's addresses that are tried in one round. */
export const maxEndpoints = 12;

/**
 * Orders a peer's endpoints for dialling, without duplicates. The endpoint that last worked comes first. Next come the
 * endpoints at which the peer was recently seen (`hinted`), and then its stored endpoints (`recorded`).
 */
export function endpointsToTry(
  lastGood: Endpoint | undefined,
  hinted: readonly Endpoint[],
  recorded: readonly Endpoint[],
): Endpoint[] {
  const known = [...hinted, ...recorded];
  const first = known.filter((one) => sameEndpoint(one, lastGood));
  const unique = new Map([...first, ...known].map((one) => [`${one.address} ${one.port}`, one]));
  return [...unique.values()].slice(0, maxEndpoints);
}

function sameEndpoint(a: Endpoint, b: Endpoint | undefined): boolean {
  return a.address === b?.address && a.port === b.port;
}
