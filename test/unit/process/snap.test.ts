import { spawn } from "node:child_process";
import { once } from "node:events";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { childrenOf } from "#ceph/runner/processes.ts";
import { unfitReason } from "#features/protection/backup/disks/backup-disk.ts";
import type { runProgram } from "#process/run-program.ts";
import { requireSnapMounts } from "#process/snap.ts";

const snapctl =
  (...disconnected: readonly string[]): typeof runProgram =>
  async (_, [, plug = ""]) => ({ exitCode: disconnected.includes(plug) ? 1 : 0, stdout: "", stderr: "" });

afterEach(() => void vi.unstubAllEnvs());

it.each(["microceph", ""])("finds a process's children if SNAP_NAME is '%s'", async (name) => {
  vi.stubEnv("SNAP_NAME", name);
  const parent = spawn("sh", ["-c", "exec 3<&0; cat <&3 & echo $!; wait"]);
  onTestFinished(() => void parent.stdin.end());
  const [child] = await once(parent.stdout, "data");
  expect((await childrenOf(parent.pid ?? 0)).map(({ pid }) => pid)).toEqual([Number(child)]);
});

describe("mounts in the snap", () => {
  it("are refused with the command that connects each missing plug", async () => {
    await requireSnapMounts([], snapctl("mount-control"), "arm64");
    vi.stubEnv("SNAP_NAME", "microceph");
    await requireSnapMounts([], snapctl("removable-media"), "x64");
    await expect(requireSnapMounts(["removable-media"], snapctl("removable-media"), "x64")).rejects.toThrow(
      "run: snap connect microceph:removable-media;",
    );
    await expect(requireSnapMounts([], snapctl("mount-control"), "x64")).rejects.toThrow(
      "run: snap connect microceph:mount-control; snap restart microceph",
    );
    await expect(requireSnapMounts([], snapctl(), "arm64")).rejects.toThrow("Use the Debian package");
  });

  it("reveal the host's system disk, although the root is the base snap", () => {
    vi.stubEnv("SNAP_NAME", "microceph");
    const mountinfo = [
      "1 0 7:0 / / ro - squashfs /dev/loop0 ro",
      "2 1 8:1 / /var/lib/snapd/hostfs rw - ext4 /dev/sda1 rw",
      "3 1 8:1 /mnt /mnt rw - ext4 /dev/sda1 rw",
      "4 1 8:17 /snap /var/snap rw - ext4 /dev/sdb1 rw",
    ].join("\n");
    expect(unfitReason(mountinfo, "/mnt/usb", "/var/snap/microceph/common/state")).toContain("system disk");
  });
});
