import { readFileSync } from "node:fs";

/** Ticks since the boot in which this machine ran, and in which its hypervisor kept it waiting (proc_stat(5)). */
function ticksIn(stat: string): { readonly ran: number; readonly stolen: number } {
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0, stolen = 0] = stat
    .split(/ +/, 9)
    .slice(1)
    .map(Number);
  return { ran: user + nice + system + irq + softirq, stolen };
}

/** The result says in words which share of the processor time that was wanted since this call went to other guests. */
export function watchStolen(read = (): string => readFileSync("/proc/stat", "utf8")): () => string {
  const before = ticksIn(read());
  return () => {
    const now = ticksIn(read());
    const stolen = now.stolen - before.stolen;
    return `${Math.round((100 * stolen) / Math.max(1, stolen + now.ran - before.ran))} % stolen`;
  };
}
