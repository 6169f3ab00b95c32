import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout } from "../../../scripts/lab/layout.ts";

/** What ceph-csi returns for a new volume. */
export interface CsiVolume {
  readonly volumeHandle: string;
  readonly volumeAttributes: Readonly<Record<string, string>>;
}

export interface KubernetesObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly [field: string]: unknown };
  readonly spec: { readonly csi?: CsiVolume; readonly [field: string]: unknown };
  readonly status: { readonly phase: string };
}

/** A bound PersistentVolume whose claim has the same name. */
export function persistentVolume(name: string, csi: CsiVolume): KubernetesObject {
  return {
    kind: "PersistentVolume",
    metadata: { name, resourceVersion: "7", finalizers: ["kubernetes.io/pv-protection"] },
    spec: { csi, persistentVolumeReclaimPolicy: "Delete", claimRef: { namespace: "apps", name, uid: "1" } },
    status: { phase: "Bound" },
  };
}

/**
 * Runs a setup script against a stand-in for kubectl, and returns the objects that exist afterwards.
 * @param options.calls the number of requests after which the API server stops answering
 */
export function pasteIntoKubernetes(
  script: readonly string[],
  objects: readonly KubernetesObject[],
  { lostCluster = "", calls = -1 }: { readonly lostCluster?: string; readonly calls?: number } = {},
): { objects: KubernetesObject[]; output: string; hasFailed: boolean } {
  const directory = mkdtempSync(join(tmpdir(), "kubectl-"));
  try {
    const state = join(directory, "state.json");
    writeFileSync(state, JSON.stringify({ objects, calls_left: calls }));
    symlinkSync(join(checkout, "test/lab/support/kubectl-stand-in.py"), join(directory, "kubectl"));
    const env = {
      PATH: `${directory}:${process.env.PATH}`,
      KUBECTL_STATE: state,
      CSI_LOST_CLUSTER: lostCluster,
    };
    const { status, stdout, stderr } = spawnSync("sh", { input: script.join("\n"), env, encoding: "utf8" });
    const after: KubernetesObject[] = JSON.parse(readFileSync(state, "utf8")).objects;
    return { objects: after, output: stdout + stderr, hasFailed: status !== 0 };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
