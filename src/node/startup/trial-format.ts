import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { LifecycleRecord } from "#mesh/membership/lifecycle.ts";
import { checkReadOnly, formatMark, storedValue } from "#state/store/newer-store.ts";
import { initialFormat, oldestFormat } from "#version/formats.ts";
import { isPackageOnTrial } from "../installation/package-trial.ts";

/**
 * Throws FORMAT_TOO_OLD if `update run` is trying this package on a member whose format is below `oldestFormat`. Such
 * a member would be cut off, and its previous package could no longer open the state. The check changes no file.
 */
export function checkTrialFormat(stateDir: string): void {
  if (!isPackageOnTrial(stateDir)) return;
  checkReadOnly(join(stateDir, "state.db"), (db) => {
    const format = Math.max(formatMark(db) ?? 0, initialFormat);
    if (format >= oldestFormat) return;
    const record = new LifecycleRecord({ get: (key) => storedValue(db, key), put: () => undefined });
    if (record.current.state !== "member") return;
    // The previous package shows the owner 200 characters of each line, and its manual lacks these steps.
    throw new MicrocephError(
      "FORMAT_TOO_OLD",
      `the cluster uses format ${format}, but an update of one member at a time needs format ${oldestFormat}. Nothing was changed`,
      {
        hint: "Run `systemctl stop microcephd` on all members, then install the package on each with apt-get. Ceph keeps running. If all run 0.4.0, run `microceph mesh setting reset format` and retry instead.",
      },
    );
  });
}
