import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { oomPenalty, raiseOomScore } from "#features/cluster/memory/oom-scores.ts";
import { registeredKinds } from "../../../control/registered.ts";

const scoreOf = (pid: number): number => Number(readFileSync(`/proc/${pid}/oom_score_adj`, "utf8"));

function startProgram(): number {
  const child = spawn("sleep", ["60"]);
  onTestFinished(() => void child.kill());
  return child.pid ?? 0;
}

it("sacrifices gateways first, and monitors, OSDs and the ingress last", () => {
  const penalties = ["rgw", "nfs", "mgr", "mds", "osd", "mon", "ingress"].map((type) =>
    oomPenalty(
      type,
      registeredKinds.services.find((kind) => kind.type === type),
    ),
  );
  expect(penalties).toEqual([500, 500, 250, 100, 0, 0, 0]);
});

it("raises a program's score above its supervisor's, and only once", async () => {
  const unit = { pid: startProgram(), supervisorPid: process.pid };
  const inherited = scoreOf(process.pid);
  await raiseOomScore(unit, 100);
  await raiseOomScore(unit, 100);
  expect([scoreOf(process.pid), scoreOf(unit.pid)]).toEqual([inherited, Math.min(inherited + 100, 1000)]);
});

it("keeps a score that an operator has set", async () => {
  const pid = startProgram();
  writeFileSync(`/proc/${pid}/oom_score_adj`, "999");
  await raiseOomScore({ pid, supervisorPid: process.pid }, 100);
  expect(scoreOf(pid)).toBe(999);
});

it("ignores a program that has exited", async () => {
  const child = spawn("true");
  await once(child, "close");
  await expect(
    raiseOomScore({ pid: child.pid ?? 0, supervisorPid: process.pid }, 100),
  ).resolves.toBeUndefined();
});
