import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * A runtime is a directory laid out like /usr that provides Ceph, etcd and the gateways: either /usr itself, with the
 * distribution's packages, or a directory below `runtimesDirectory` that our package brought.
 */
export const systemRuntime = "/usr";
export const runtimesDirectory = "/opt/microceph";

/** The file `manifest.json` of a bundled runtime. */
export interface RuntimeManifest {
  /** The only directory in which this runtime works. */
  readonly prefix: string;
  readonly ceph: string;
  readonly etcd: string;
}

/** The manifest of a bundled runtime; null if the directory holds none. */
export function readManifest(runtime: string): RuntimeManifest | null {
  const path = join(runtime, "manifest.json");
  return existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as RuntimeManifest) : null;
}

/** The runtime that the installed package brought; null if the package relies on the distribution's Ceph. */
export function packagedRuntime(): RuntimeManifest | null {
  // A checkout never uses the runtime of a package that is installed on the same machine.
  return readManifest(process.env.MICROCEPH_PACKAGED_RUNTIME ?? join(import.meta.dirname, "..", "runtime"));
}

/** The runtime from which this process starts programs. */
export function activeRuntime(): string {
  return process.env.MICROCEPH_ACTIVE_RUNTIME ?? systemRuntime;
}

const overrides = new Map<string, string>();

/** A host has several OSDs, but only one daemon of any other type, so the type alone names such a unit. */
const overrideKey = (unit: string): string => (unit.startsWith("osd.") ? unit : unit.replace(/\..*/, ""));

/** The name under which the runtime of the tools that open a monitor's or an OSD's store is overridden. */
export const storeTools = "store-tools";

/**
 * Starts one unit, or `etcd`, from another runtime than the active one; null ends that. Nothing is stored, so the
 * override also ends with this process.
 */
export function overrideRuntime(unit: string, runtime: string | null): void {
  if (runtime === null) overrides.delete(overrideKey(unit));
  else overrides.set(overrideKey(unit), runtime);
}

export function runtimeOverride(unit: string): string | undefined {
  return overrides.get(overrideKey(unit));
}

/** The runtime from which a unit is started now. */
export function runtimeFor(unit: string): string {
  return runtimeOverride(unit) ?? activeRuntime();
}

/** The options with which `runProgram` finds a program in the runtime of a unit. */
export function inRuntimeOf(unit: string): { readonly env?: { readonly PATH: string } } {
  const runtime = runtimeOverride(unit);
  return runtime === undefined ? {} : { env: { PATH: pathWithRuntime(process.env.PATH ?? "", runtime) } };
}

/** The paths, relative to a runtime, at which a library or a plugin can be. */
export function inLibraries(file: string): string[] {
  const multiarch = ["x86_64", "aarch64", "powerpc64le", "riscv64"].map((name) => `lib/${name}-linux-gnu`);
  return [...multiarch, "lib", "lib64"].map((directory) => `${directory}/${file}`);
}

/** Start all further programs from this runtime. */
export function activateRuntime(runtime: string): void {
  process.env.PATH = pathWithRuntime(pathWithoutRuntime(process.env.PATH ?? "", activeRuntime()), runtime);
  process.env.MICROCEPH_ACTIVE_RUNTIME = runtime;
}

/** A PATH that finds the runtime's programs first, and its copies of the host's tools last. */
export function pathWithRuntime(path: string, runtime: string): string {
  return runtime === systemRuntime ? path : `${runtime}/bin:${path}:${runtime}/host-tools`;
}

/** The reverse of `pathWithRuntime`. */
export function pathWithoutRuntime(path: string, runtime: string = systemRuntime): string {
  const isOutside = (directory: string): boolean =>
    runtime === systemRuntime || !directory.startsWith(`${runtime}/`);
  return path.split(":").filter(isOutside).join(":");
}

/** The runtime that an executable belongs to. In the snap, the real path starts with the directory of a revision. */
export function runtimeOfExecutable(path: string): string {
  return new RegExp(`${runtimesDirectory}/[^/]+`).exec(path)?.[0] ?? systemRuntime;
}
