import { randomBytes } from "node:crypto";
import { type CephKeyKind, cephKeyKind, makeCephKey } from "../config/keyring.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * The key type that the installed Ceph accepts in a new cluster. Releases that support both types accept only
 * the newer type.
 */
export async function installedKeyKind({ run }: Pick<DaemonDeps, "run">): Promise<CephKeyKind> {
  const { stdout, stderr } = await run("monmaptool", ["--help"], { deadlineMs: 10_000, okCodes: [0, 1] });
  return `${stdout}${stderr}`.includes("--auth-allowed-ciphers") ? "aes256k" : "aes";
}

/**
 * The `monmaptool` options that make the monitors accept keys of this key's type. By default, a new map allows
 * only the newer type. These options give the same settings as in a cluster that was upgraded.
 */
export async function cipherOptions(deps: Pick<DaemonDeps, "run">, key: string): Promise<string[]> {
  if (cephKeyKind(key) !== "aes" || (await installedKeyKind(deps)) === "aes") return [];
  return [
    ...["--auth-allowed-ciphers", "aes,aes256k"],
    ...["--auth-service-cipher", "aes", "--auth-preferred-cipher", "aes"],
  ];
}

/** Creates a key of the same type as `known`, which is an existing key of the same cluster. */
export function makeKeyLike(known: string): string {
  return makeCephKey(randomBytes, Date.now(), cephKeyKind(known) ?? "aes");
}
