import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";

const source = join(import.meta.dirname, "../../../src/process/processor-share.ts");

it("reports a small share while another process occupies the processor", { timeout: 120_000 }, async () => {
  const processor =
    /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
  const script = `import { spawn } from "node:child_process";
    import { setPriority } from "node:os";
    const { measureProcessorShare } = await import(process.argv[1]);
    const rival = spawn("sh", ["-c", "while kill -0 $PPID; do :; done"], { stdio: "ignore" });
    setPriority(19);
    const shares = Array.from({ length: 5 }, measureProcessorShare);
    rival.kill();
    console.log(String(shares.reduce((sum, share) => sum + share) / shares.length));`;
  const node = [process.execPath, "--input-type=module", "--eval", script, source];
  const share = Number((await execa("taskset", ["-c", processor, ...node])).stdout);
  expect(share).toBeGreaterThan(0);
  expect(share).toBeLessThan(1 / 3);
});
