import { isMicrocephError } from "#errors/microceph-error.ts";
import { typedAndMisread, typedAndNormalised } from "#ids/misread-text.ts";

// restic uses the bytes of a passphrase, so two passphrases that look the same may be different keys.

/** The form that a new key gets. Keyboards type composed accents, so restic alone accepts the typed passphrase. */
export function composed(passphrase: string): string {
  return passphrase.normalize("NFC");
}

/** The passphrase as given, followed by the other forms that the key of an existing repository may have. */
export function keyForms(passphrase: string): string[] {
  return [...new Set([...typedAndNormalised(passphrase), ...typedAndMisread(passphrase)])];
}

/** Calls `open` with each form until the repository accepts one. Otherwise throws the refusal of the first form. */
export async function tryForms<T>(forms: readonly string[], open: (form: string) => Promise<T>): Promise<T> {
  let refusal: unknown;
  for (const form of forms) {
    try {
      return await open(form);
    } catch (error) {
      if (!isMicrocephError(error, "BACKUP_PASSPHRASE_WRONG")) throw error;
      refusal ??= error;
    }
  }
  throw refusal;
}
