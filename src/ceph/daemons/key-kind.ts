import { randomBytes } from "node:crypto";
import { type CephKeyKind, cephKeyKind, makeCephKey } from "../config/keyring.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * The key type that the installed Ceph accepts in a new cluster. Releases that support both `aes` and `aes256k` accept
 * only `aes256k` there.
 */
export async function installedKeyKind({ run }: Pick<DaemonDeps, "run">): Promise<CephKeyKind> {
  const { stdout, stderr } = await run("monmaptool", ["--help"], { deadlineMs: 10_000, okCodes: [0, 1] });
  return `${stdout}${stderr}`.includes("--auth-allowed-ciphers") ? "aes256k" : "aes";
}

/**
 * The `monmaptool` options that make the monitors accept keys of the same type as `key`. By default, a new monitor map
 * allows only the key type `aes256k`. If `key` has the older type `aes`, the options allow both types and prefer `aes`.
 * A cluster that was upgraded from a release without `aes256k` has the same settings.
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
