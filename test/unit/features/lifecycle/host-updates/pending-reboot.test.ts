import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { pendingReboot } from "#features/lifecycle/host-updates/pending-reboot.ts";

function reason(kernel: string, files: Record<string, string>, bootedAt = 0): string | undefined {
  const root = mkdtempSync(join(tmpdir(), "reboot-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return pendingReboot({ root, kernel, bootedAt })?.reason;
}

it.each([
  ["6.12.9+deb13-amd64", "6.12.43+deb13-amd64", true],
  ["6.1.0-9-cloud-amd64", "6.1.0-18-cloud-amd64", true],
  ["6.8.0-45-generic", "6.8.0-100-generic", true],
  ["6.6.31+rpt-rpi-2712", "6.6.51+rpt-rpi-2712", true],
  ["6.12.43+deb13-amd64", "6.12.43+deb13-amd64", true],
  ["6.12.43+deb13-amd64", "6.12.9+deb13-amd64", false],
  ["6.6.31+rpt-rpi-2712", "6.6.51+rpt-rpi-v8", false],
  ["6.1.0-9-amd64", "6.1.0-18-rt-amd64", false],
])("running %s, the installation of %s needs a reboot: %s", (running, installed, isNeeded) => {
  expect(reason(running, { [`boot/vmlinuz-${installed}`]: "" })?.includes(installed) ?? false).toBe(isNeeded);
});

it("ignores a kernel that the boot loader has already passed over", () => {
  expect(reason("6.1.0-9-amd64", { "boot/vmlinuz-6.1.0-18-amd64": "" }, Date.now() + 5000)).toBeUndefined();
});

it("honours /run/reboot-required, also without /boot", () => {
  const files = { "run/reboot-required": "", "run/reboot-required.pkgs": "dbus\nlibc6\ndbus\n" };
  expect(reason("6.1.0", files)).toBe("an update of dbus, libc6 takes effect only after a reboot");
});
