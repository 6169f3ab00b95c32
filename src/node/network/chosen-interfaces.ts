import { readdirSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { closest } from "#ids/closest.ts";

/** This host's interfaces, with a separate list of the interfaces that have a carrier and an address. */
interface HostInterfaces {
  readonly all: readonly string[];
  readonly working: readonly string[];
}

function hostInterfaces(): HostInterfaces {
  const working = Object.keys(networkInterfaces());
  try {
    const devices = readdirSync("/sys/class/net").filter((name) => name !== "bonding_masters");
    return { all: [...new Set([...devices, ...working])].sort(), working };
  } catch {
    return { all: working, working };
  }
}

/**
 * What is wrong with the interfaces that `--interface` names, or null. The daemon starts regardless, because an
 * interface may appear later in the boot.
 */
export function interfaceProblem(chosen: readonly string[] | undefined): string | null {
  if (chosen === undefined || chosen.length === 0) return null;
  const { all, working } = hostInterfaces();
  const missing = chosen.filter((name) => !all.includes(name));
  const list = `its interfaces are: ${all.join(", ")}`;
  const [first] = missing;
  if (first !== undefined) {
    const meant = closest(
      first,
      all.filter((name) => !chosen.includes(name)),
    );
    const suggestion = meant === undefined ? "" : `; did you mean ${meant}?`;
    return `--interface specifies ${missing.join(", ")}, which this host does not have (${list})${suggestion}`;
  }
  if (chosen.some((name) => working.includes(name))) return null;
  return `--interface specifies ${chosen.join(", ")}, which has no carrier or no address on this host (${list})`;
}
