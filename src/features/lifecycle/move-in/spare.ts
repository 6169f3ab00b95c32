import { answersAt } from "#ceph/daemons/listens.ts";
import { isMicrocephError, type MicrocephError } from "#errors/microceph-error.ts";
import type { Cause } from "#features/cluster/permits/absences.ts";
import { textOf } from "#features/cluster/permits/judge.ts";
import { jobPermit } from "#features/cluster/permits/permit.ts";
import { rollingPurpose, untilTurn } from "#features/cluster/restarts/restart-turn.ts";
import { rollingOf } from "#features/cluster/restarts/rolling-restart.ts";
import type { MemberWork } from "#node/define-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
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

async function requireQuorumWithout({ id }: Mover, tools: MemberWork): Promise<void> {
  const call = { deadlineMs: 30_000, signal: tools.signal };
  const { monMap } = await commandsOf(tools.cluster).quorumStatus(call);
  // Ceph counts a stopped monitor as in quorum until its lease times out.
  const besides: Cause[] = [];
  for (const { name, addresses } of monMap.monitors.filter((one) => one.name !== id)) {
    if (addresses[0] !== undefined && (await answersAt(addresses[0].address))) continue;
    besides.push({ scope: { kind: "mon", name }, kind: "fault", reason: `mon.${name} does not answer` });
  }
  const permit = jobPermit(tools, rollingPurpose(tools), { kind: "mon", name: id });
  const obstacles = await permit.request({ besides }, call);
  if (obstacles.length > 0) throw needed(textOf(obstacles));
}

async function untilServedWithout({ id, name }: Mover, tools: MemberWork): Promise<void> {
  const { cluster, signal } = tools;
  const { osds } = await commandsOf(cluster).osdDump({ signal });
  if (!osds.some((osd) => osd.up && String(osd.id) === id)) return;
  await rollingOf(tools, false, [])
    .calm(10, `stopping ${name}`, { type: "osd", id })
    .catch((error: unknown) => {
      throw isMicrocephError(error, "UPGRADE_BLOCKED") ? needed(error.message) : error;
    });
}
