import type { Json } from "../../ids/json.ts";
import { isRefusal } from "./arguments.ts";
import type { CallOptions, CephCommands } from "./commands.ts";

const flag = "--yes-i-really-mean-it";

/**
 * Run a command that its caller has decided on whatever Ceph warns of. Newer releases ask for a flag then that older
 * ones don't know (Ceph 19: `mds fail` and `fs fail` while a metadata server is unhealthy), so it is given when asked for.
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
