import { randomBytes } from "node:crypto";
import { type CephKeyKind, cephKeyKind, makeCephKey } from "../config/keyring.ts";
import type { DaemonDeps } from "./deps.ts";

/** The kind of key that the installed Ceph takes in a new cluster: releases that know both take the newer one only. */
export async function installedKeyKind({ run }: Pick<DaemonDeps, "run">): Promise<CephKeyKind> {
  const { stdout, stderr } = await run("monmaptool", ["--help"], { deadlineMs: 10_000, okCodes: [0, 1] });
  return `${stdout}${stderr}`.includes("--auth-allowed-ciphers") ? "aes256k" : "aes";
}

/**
 * What `monmaptool` is told so that monitors take this key, and others like it: by itself a new map is for the newer kind
 * only. They then stand as Ceph leaves those of an upgraded cluster.
 */
export async function cipherOptions(deps: Pick<DaemonDeps, "run">, key: string): Promise<string[]> {
  if (cephKeyKind(key) !== "aes" || (await installedKeyKind(deps)) === "aes") return [];
  return [
    ...["--auth-allowed-ciphers", "aes,aes256k"],
    ...["--auth-service-cipher", "aes", "--auth-preferred-cipher", "aes"],
  ];
}

/** A new key of the kind that `known`, a key of the same cluster, is of. */
export function makeKeyLike(known: string): string {
  return makeCephKey(randomBytes, Date.now(), cephKeyKind(known) ?? "aes");
}
