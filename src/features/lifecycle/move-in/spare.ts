import { answersAt } from "../../../ceph/daemons/listens.ts";
import { isMicrocephError, type MicrocephError } from "../../../errors/microceph-error.ts";
import type { MemberWork } from "../../../node/define-job.ts";
import { commandsOf } from "../../../node/runtime-of.ts";
import { untilTurn } from "../../cluster/restarts/restart-turn.ts";
import { rollingOf } from "../../cluster/restarts/rolling-restart.ts";
import { refusal } from "./folders.ts";
import { type Mover, requireGuest } from "./plan.ts";

const needed = (why: string): MicrocephError =>
  refusal(`${why}; --force moves the daemon anyway, and clients are blocked meanwhile`);

/**
 * Wait until no other daemon moves on any member, and Ceph serves all data without this one. Only a move that stops a
 * daemon may wait here: one that starts a stopped daemon may be what the others wait for. Throws MOVE_REFUSED, CANCELLED.
 */
export async function untilSpare(mover: Mover, tools: MemberWork): Promise<void> {
  if (mover.type !== "mon" && mover.type !== "osd") return;
  await untilTurn(tools);
  await (mover.type === "mon" ? requireQuorumWithout(mover, tools) : untilServedWithout(mover, tools));
  requireGuest(tools.cluster);
}

async function requireQuorumWithout({ id, name }: Mover, { cluster, signal }: MemberWork): Promise<void> {
  const { quorum, monMap } = await commandsOf(cluster).quorumStatus({ signal });
  // Ceph counts a stopped monitor as in quorum until its lease times out.
  const others = await Promise.all(
    monMap.monitors
      .filter((one) => one.name !== id && quorum.includes(one.name))
      .map(({ addresses: [first] }) => first !== undefined && answersAt(first.address)),
  );
  if (others.filter(Boolean).length * 2 <= monMap.monitors.length)
    throw needed(`the monitors have no quorum without ${name}`);
}

async function untilServedWithout({ id, name }: Mover, tools: MemberWork): Promise<void> {
  const { cluster, signal } = tools;
  const { osds } = await commandsOf(cluster).osdDump({ signal });
  if (!osds.some((osd) => osd.up && String(osd.id) === id)) return;
  await rollingOf(tools, false, [])
    .calm(10, `stopping ${name}`, Number(id))
    .catch((error: unknown) => {
      throw isMicrocephError(error, "UPGRADE_BLOCKED") ? needed(error.message) : error;
    });
}
