import { describe, expect, it, vi } from "vitest";
import { serviceName, startInSystemd } from "#ceph/runner/start-supervisor.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { runProgram } from "#process/run-program.ts";

const supervisor = {
  unit: "osd.3",
  argv: ["/bin/sh", "supervise.sh", "/state/supervisors/osd.3"] as [string, ...string[]],
  stopSeconds: 25,
};

function systemd(...refusals: string[]): { run: typeof runProgram; calls: string[][] } {
  const calls: string[][] = [];
  const run: typeof runProgram = async (program, args) => {
    calls.push([program, ...args]);
    const stderr = refusals.shift();
    if (stderr !== undefined) throw new MicrocephError("PROGRAM_FAILED", "refused", { data: { stderr } });
    return { exitCode: 0, stdout: "", stderr: "" };
  };
  return { run, calls };
}

describe("supervisors as services of systemd", () => {
  it.each([
    ["osd.3", "microceph-osd@3.service"],
    ["mon.node-1", "microceph-mon@node-1.service"],
    ["ingress", "microceph-ingress.service"],
  ])("are named after their units: %s", (unit, name) => {
    expect(serviceName(unit)).toBe(name);
  });

  it("have a control group each, and systemd stops nothing but the supervisor", async () => {
    const { run, calls } = systemd();
    await startInSystemd(run)(supervisor);
    const [call = []] = calls;
    expect(call).toEqual(
      expect.arrayContaining([
        "--unit=microceph-osd@3.service",
        "--slice=microceph.slice",
        "--property=KillMode=process",
        "--property=OOMPolicy=continue",
        "--property=TimeoutStopSec=25",
        "--property=Before=microcephd.service",
      ]),
    );
    expect(call.slice(call.indexOf("--"))).toEqual(["--", ...supervisor.argv]);
  });

  it("are sandboxed if their program is unprivileged, unless systemd cannot set the sandbox up", async () => {
    const { run, calls } = systemd("Job for microceph-osd@3.service failed.");
    const warn = vi.fn();
    const sandbox = { writable: ["/home/my state", "/root/osd"], needsDevices: true };
    await startInSystemd(run, { warn })({ ...supervisor, sandbox });
    expect(warn).toHaveBeenCalledOnce();
    const [sandboxed, plain] = calls;
    expect(sandboxed).toContain("--property=ProtectSystem=full");
    expect(sandboxed).toContain('--property=ReadWritePaths="/home/my state" "/root/osd"');
    expect(sandboxed).not.toContain("--property=PrivateDevices=yes");
    expect(plain).toContain("--unit=microceph-osd@3.service");
    expect(plain).not.toContain("--property=ProtectSystem=full");
  });

  it("wait until the service before has let go of its name", async () => {
    const taken = "Failed to start: Unit microceph-osd@3.service was already loaded or has a fragment file.";
    const { run, calls } = systemd(taken, taken);
    await startInSystemd(run)(supervisor);
    expect(calls).toHaveLength(3);
  });

  it("say what else systemd has against them", async () => {
    const { run, calls } = systemd("Failed to connect to bus");
    await expect(startInSystemd(run)(supervisor)).rejects.toMatchObject({ code: "PROGRAM_FAILED" });
    expect(calls).toHaveLength(1);
  });
});
