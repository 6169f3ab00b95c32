import { randomBytes } from "node:crypto";
import { z } from "zod";
import { keyHolders } from "../../ceph/command/ciphers.ts";
import { isBootstrapKey, sharedKeys } from "../../ceph/plan/key-renewal.ts";
import { nobody, renewSetting } from "../../control/monitors/rekey.ts";
import { renewBootstrapKeys } from "../../control/renew-key.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { peerId } from "../../ids/ids.ts";
import { defineJob } from "../../node/define-job.ts";
import { checkUnused, connectedClients, describeUse } from "../config/connected-clients.ts";
import { replaceOwnKeys } from "../members/revocation.ts";
import { placedKeys } from "../services/placed-keys.ts";
import { type RotationReply, rotationRequest } from "./contract.ts";
import { rollingKinds, untilTurn } from "./restart-turn.ts";
import { rollingOf } from "./rolling-restart.ts";

const callMs = 30_000;

/** `peer`: for whom the journal says that `client.admin` and `mon.` were replaced, so that it happens once. */
const memorySchema = z.object({
  peer: z.string(),
  done: z.array(z.string()),
  warnings: z.array(z.string()),
  checked: z.boolean().default(false),
});

/** The job of `cluster rotate-keys`. Taken up again it goes on with the keys that are left. */
export const rotationJob = defineJob({
  kind: rollingKinds.keys,
  request: rotationRequest,
  needs: "ceph",
  run: async ({ force, disconnect_clients: mayDisconnect }, tools): Promise<RotationReply> => {
    const { ceph, cluster, signal } = tools;
    const memory: z.infer<typeof memorySchema> = memorySchema.safeParse(tools.memory).data ?? {
      peer: nobody(randomBytes),
      done: [],
      warnings: [],
      checked: false,
    };
    const { done, warnings } = memory;
    tools.remember(memory);
    await untilTurn(tools);
    const rolling = rollingOf(tools, force, warnings);
    const call = { deadlineMs: callMs, signal };
    const entities = (await keyHolders(ceph, call)).map(({ entity }) => entity);
    // The journal still names the daemons of removed members, whose keys are gone.
    const holders = placedKeys(cluster).filter(
      ({ entity }) => entities.includes(entity) && !done.includes(entity),
    );
    const away = holders.flatMap(({ entity, reachable }) => (reachable ? [] : [entity]));
    if (away.length > 0 && !force) {
      throw new MicrocephError(
        "UPGRADE_BLOCKED",
        `The keys of ${away.join(", ")} cannot be replaced now, because the host is unreachable or the daemon is still being deployed. Try again later, or add --force to skip these keys.`,
      );
    }
    for (const [index, holder] of holders.entries()) {
      if (!holder.reachable) continue;
      const percent = Math.floor((90 * index) / holders.length);
      await rolling.restart(percent, holder, holder.entity);
      done.push(holder.entity);
      tools.remember(memory);
    }
    await rolling.calm(90, "replacing the keys of client.admin and mon.");
    // A client may have connected during the restarts. A resumed job does not check again once the change has begun.
    if (!memory.checked) {
      const clients = await connectedClients(cluster, signal);
      if (!mayDisconnect) checkUnused(clients, "client.admin");
      const use = describeUse(clients, "client.admin");
      if (use !== null) warnings.push(`${use} Its key was replaced, so these clients need the new key.`);
      memory.checked = true;
      tools.remember(memory);
    }
    await renewBootstrapKeys(ceph, call);
    // Last: a manager's former key could have read them.
    await replaceOwnKeys({ setting: renewSetting, peer: peerId(memory.peer) }, 95, tools);
    const renewed = [...done, ...entities.filter(isBootstrapKey), ...sharedKeys];
    return { renewed, left: entities.filter((entity) => !renewed.includes(entity)), warnings };
  },
});
