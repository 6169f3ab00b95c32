import { existsSync } from "node:fs";
import { join } from "node:path";
import { LifecycleRecord } from "#mesh/membership/lifecycle.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { checkStoredFormat } from "#state/store/newer-store.ts";

/**
 * Whether the node in this state directory belongs to a cluster. False if its state is damaged. Throws STATE_TOO_NEW,
 * which after a downgrade is the real reason why a setting is unknown.
 */
export function isStoredMember(stateDir: string): boolean {
  const path = join(stateDir, "state.db");
  if (!existsSync(path)) return false;
  checkStoredFormat(path);
  let store: LocalStore | undefined;
  try {
    store = LocalStore.open(path);
    return ["member", "founded"].includes(new LifecycleRecord(store).current.state);
  } catch {
    return false;
  } finally {
    store?.close();
  }
}
