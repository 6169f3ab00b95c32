import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { applyEncryption, readEncryption } from "#ceph/command/network-encryption.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { encryptionSetting } from "#control/monitors/desired-encryption.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { restartInTurn, rollingMemory } from "#features/cluster/restarts/restart-in-turn.ts";
import { rollingKinds, untilTurn } from "#features/cluster/restarts/restart-turn.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { defineJob } from "#node/define-job.ts";
import type { Handler } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { configEndpoints, type EncryptionReply, encryptionRequest } from "./contract.ts";

const callMs = 30_000;
const namedClients = 10;
/** This setting names the requested mode from the first changed option until every daemon has restarted. */
export const pendingSetting = "ceph.encryption-pending";

type Document = Pick<MemberContext, "document">;

const pendingMode = ({ document }: Document): string | undefined => document.view().settings[pendingSetting];

export const showEncryption: Handler<"networkEncryption"> = async (_, { ceph, cluster, signal }) => ({
  mode: await readEncryption(ceph, { deadlineMs: callMs, signal }),
  pending: pendingMode(cluster) !== undefined,
  restarted: [],
});

const changePending = defineCondition<string>({
  code: "ENCRYPTION_PENDING",
  severity: "warning",
  problem: (mode) =>
    say`Network encryption is being changed to ${mode}, and {daemons|services} that have not restarted still use the previous mode`,
  advice: (mode) => say`If no job is restarting them, ${run("setEncryption", { name: mode })}`,
});

export function encryptionConditions(cluster: Document): Condition[] {
  const mode = pendingMode(cluster);
  return mode === undefined ? [] : [changePending.raise(mode)];
}

export const setNetworkEncryption: Handler<"setNetworkEncryption"> = async (
  request,
  { ceph, signal, join },
) => {
  if (request.mode === "strict" && !request.disconnect_clients) {
    const call = { deadlineMs: callMs, signal };
    const clients = await legacyKernelClients(ceph, (await ceph.quorumStatus(call)).quorum, call);
    if (clients.length > 0) {
      throw new MicrocephError(
        "CLIENT_CONNECTED",
        `These kernel clients use Ceph's unencrypted protocol, and strict encryption would disconnect them: ${shortList(clients, namedClients)}`,
        {
          data: { clients },
          hint: "Unmap their images and unmount their file systems first, or add `--disconnect-clients`.",
        },
      );
    }
  }
  return join(encryptionJob, request);
};

const sessionsSchema = z.array(
  z.object({
    entity_name: z.string().default(""),
    socket_addr: z.object({ type: z.string(), addr: z.string() }),
    remote_host: z.string().default(""),
  }),
);

/**
 * The types of address with which a monitor lists a session of protocol version 1. A kernel does not know its own
 * address when it first connects, and the monitor fills in the address but not its type
 * (ProtocolV1::handle_client_banner). The type is `v1` only after the kernel has reconnected.
 */
const legacyAddressTypes = ["v1", "none"];

/**
 * A kernel speaks one protocol version with all daemons, and reports no host name. Ceph's libraries use version 2 for
 * data even if they reach the monitors through version 1.
 */
export async function legacyKernelClients(
  ceph: Pick<CephCommands, "run">,
  quorum: readonly string[],
  call: CallOptions,
): Promise<string[]> {
  const answers = await Promise.all(
    quorum.map((name) => ceph.run(["tell", `mon.${name}`, "sessions"], call)),
  );
  const clients = answers
    .flatMap((answer) => parseAnswer("sessions", sessionsSchema, answer))
    .filter(({ entity_name, remote_host }) => entity_name.startsWith("client.") && remote_host === "")
    .filter(({ socket_addr }) => legacyAddressTypes.includes(socket_addr.type))
    .map(({ entity_name, socket_addr }) => `${entity_name} at ${socket_addr.addr.replace(/:\d+$/, "")}`);
  return [...new Set(clients)];
}

/** Sets the options of a mode, and restarts the daemons one at a time, because open connections keep their mode. */
export const encryptionJob = defineJob({
  kind: rollingKinds.encryption,
  request: encryptionRequest,
  result: configEndpoints.setNetworkEncryption.result,
  memory: rollingMemory,
  needs: "ceph",
  cancellable: true,
  run: async ({ mode, force }, tools): Promise<EncryptionReply> => {
    const { ceph, cluster, signal } = tools;
    const call = { deadlineMs: callMs, signal };
    await untilTurn(tools, force);
    const isDone = pendingMode(cluster) === undefined && (await readEncryption(ceph, call)) === mode;
    if (isDone) {
      cluster.document.setSetting(encryptionSetting, mode);
      return { mode, pending: false, restarted: [] };
    }
    // The options are changed only once it is known that the daemons can be restarted.
    const prepare = async (): Promise<void> => {
      cluster.document.setSettings({ [encryptionSetting]: mode, [pendingSetting]: mode });
      await applyEncryption(ceph, mode, call);
    };
    const { restarted } = await restartInTurn({ types: null, all: true, force, prepare }, tools);
    cluster.document.setSetting(pendingSetting, null);
    return { mode, pending: false, restarted };
  },
});
