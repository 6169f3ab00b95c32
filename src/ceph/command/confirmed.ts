import type { Json } from "#ids/json.ts";
import { isRefusal } from "./arguments.ts";
import type { CallOptions, CephCommands } from "./commands.ts";

const flag = "--yes-i-really-mean-it";

/**
 * Runs a command that the caller wants regardless of Ceph's warnings. Newer releases may demand a confirmation flag
 * that older releases reject (Ceph 19: `mds fail` and `fs fail` while a metadata server is unhealthy). The command is
 * therefore first sent without the flag, and is repeated with the flag only if Ceph asks for it.
 */
export async function runConfirmed(
  ceph: Pick<CephCommands, "run">,
  command: readonly string[],
  call: CallOptions,
): Promise<Json> {
  try {
    return await ceph.run(command, call);
  } catch (error) {
    if (!isRefusal(error, "EPERM") || !error.message.includes(flag)) throw error;
    return ceph.run([...command, flag], call);
  }
}
