import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";

/** The API of the node that has an OSD, or of `target`. Throws NOT_FOUND. */
export async function osdClient(
  { client }: Pick<Session, "client">,
  osd: number,
  target?: string,
): Promise<Session["client"]> {
  const location = target ?? (await client.disks()).find((one) => one.osd === osd)?.location;
  if (location === undefined) throw noSuchOsd(osd);
  return client.withTarget(location);
}

export function noSuchOsd(osd: number): MicrocephError {
  return new MicrocephError("NOT_FOUND", `there is no osd.${osd}`, {
    hint: toSee("the disks", "listDisks"),
  });
}
