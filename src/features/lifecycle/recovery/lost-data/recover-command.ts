import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const listText = (heading: string, losses: readonly string[]): string =>
  `${[heading, ...losses].join("\n  ")}\n`;

/** `cluster recover --lost-data`. `id` is true if the option has no value. */
export async function giveUpData(session: Session, id: string | true, isConfirmed = false): Promise<void> {
  const job = await session.client.giveUpData(isConfirmed && id !== true ? { confirmed: id } : {});
  const { result } = await session.finish(job);
  await session.print(result, ({ given_up, losses }) =>
    given_up
      ? `${listText("Gave up the unreadable parts of:", losses)}Files now have the suffix .microceph-damaged. Files, images and all their snapshots read older contents or zeros there.\nRun \`microceph status\` to see how to restore them.\n`
      : listText("No disk has a readable copy of some parts of:", losses),
  );
  if (result.given_up) return;
  throw new MicrocephError(
    "RECOVERY_UNCONFIRMED",
    `nothing was changed. To replace these parts for good, with an older version if a disk has one and otherwise with zeros, run: microceph cluster recover --lost-data ${result.id} --yes-i-really-mean-it`,
  );
}

/** `cluster recover --accept-loss`. */
export function acceptLosses(session: Session): Promise<void> {
  return session.print(session.client.acceptLosses({}), ({ losses }) =>
    losses.length === 0
      ? "No loss is open.\n"
      : listText("Backups that hold intact copies of this data can now expire:", losses),
  );
}
