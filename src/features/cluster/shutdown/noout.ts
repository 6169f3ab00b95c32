import { z } from "zod";
import { query } from "#ceph/command/schemas.ts";
import type { RunsCephCommands, WritesDocument } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { nooutSetting } from "./records.ts";

const timeoutMs = 10_000;
const osdFlags = z.object({ flags: z.string() });

/** Sets Ceph's `noout` flag, unless the operator has already set it. Idempotent. */
export async function setNoout(
  cluster: WritesDocument & RunsCephCommands,
  signal: AbortSignal,
): Promise<void> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: timeoutMs, signal };
  const { flags } = await query(ceph, ["osd", "dump"], osdFlags, call);
  if (flags.split(",").includes("noout")) return;
  cluster.document.setSetting(nooutSetting, "set");
  await ceph.run(["osd", "set", "noout"], call);
}

/** Clears the flag if a shutdown set it. Idempotent. */
export async function clearNoout(
  cluster: WritesDocument & RunsCephCommands,
  signal: AbortSignal,
): Promise<void> {
  if (cluster.document.view().settings[nooutSetting] === undefined) return;
  await commandsOf(cluster).run(["osd", "unset", "noout"], { deadlineMs: timeoutMs, signal });
  cluster.document.setSetting(nooutSetting, null);
}
