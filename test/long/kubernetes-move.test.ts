// Moves persistent volumes in a real Kubernetes API server. backup-rebuild.test.ts also reads their data from Ceph.
import { randomUUID } from "node:crypto";
import { expect, it, type TestContext } from "vitest";
import { setupScript } from "#features/access/connect/setup/scripts.ts";
import { Kubernetes } from "#test/lab/support/kubernetes.ts";
import { type CsiVolume, sampleClient } from "#test/lab/support/kubernetes-objects.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const lostCluster = "prod-00000000";
const variables = { CSI_LOST_CLUSTER: lostCluster };
const uuid = "6e696bba-064f-11ec-a251-0242ac110002";
const csiVolumes = { images: [...Array.from({ length: 30 }, () => randomUUID()), uuid], subvolumes: [] };

const volume = (attributes: Record<string, string> = {}, id = uuid): CsiVolume => ({
  volumeHandle: `0001-000d-${lostCluster}-0000000000000003-${id}`,
  volumeAttributes: { clusterID: lostCluster, pool: "disks", imageName: `csi-vol-${id}`, ...attributes },
});

const movedVolume = {
  metadata: { annotations: { "microceph-former-handle": volume().volumeHandle } },
  spec: {
    persistentVolumeReclaimPolicy: "Delete",
    csi: {
      driver: "rook-ceph.rbd.csi.ceph.com",
      volumeHandle: `0001-000d-prod-1a2b3c4d-000000000000001a-${uuid}`,
      volumeAttributes: { clusterID: "prod-1a2b3c4d", mapOptions: "ms_mode=prefer-crc" },
      nodeStageSecretRef: { name: "prod-1a2b3c4d", namespace: "rook-ceph" },
    },
  },
};

async function startWithRook(test: TestContext): Promise<Kubernetes> {
  const cluster = await Kubernetes.start(test);
  await cluster.installOperator();
  await cluster.installDrivers("rook-ceph", "rook-ceph.");
  return cluster;
}

/** A shell function that lets kubectl fail once it has made this number of changes to volumes and config maps. */
const failAfter = (changes: number): string => `: >~/changes
kubectl() {
  case " $* " in *" get "* | *" apply "* | *--local* | *--dry-run*) ;; *) echo >>~/changes ;; esac
  [ "$(wc -l <~/changes)" -le ${changes} ] && command kubectl "$@"
}`;

labSuite("the persistent volumes of a lost cluster", () => {
  it("are moved if ceph-csi will find them and no pod uses them, and the others are named", async (test) => {
    const cluster = await startWithRook(test);
    await cluster.addVolumes({
      available: volume(),
      used: volume(),
      secret: volume({ encrypted: "true" }),
      renamed: volume({ imageName: `db-${uuid}` }),
      elsewhere: volume({ pool: "other" }),
      newer: volume({}, randomUUID()),
      files: {
        ...volume(),
        volumeAttributes: {
          ...{ clusterID: lostCluster, fsName: "files", subvolumeName: `csi-vol-${uuid}` },
          subvolumePath: `/volumes/prod/csi-vol-${uuid}/data`,
        },
      },
      foreign: volume({ clusterID: "lab-00000000" }),
    });
    await cluster.apply({
      ...{ apiVersion: "v1", kind: "Pod", metadata: { name: "app" } },
      spec: {
        containers: [{ name: "app", image: "none" }],
        volumes: [{ name: "config" }, { name: "data", persistentVolumeClaim: { claimName: "used" } }],
      },
    });
    const before = await cluster.list("pv");
    const script = setupScript({ ...sampleClient, csiVolumes });
    const { output, hasFailed } = await cluster.paste(script, variables);
    await cluster.untilBound();
    const [moved, ...kept] = await cluster.list("pv");
    expect(moved, output).toMatchObject(movedVolume);
    expect(kept).toEqual(before.slice(1));
    expect(hasFailed).toBe(true);
    expect(output.match(/^\w+(?= is )/gm)?.join(" ")).toBe("elsewhere files newer renamed secret used");
    expect(output.match(/^\w+(?= is not in this cluster)/gm)).toEqual(["files", "newer"]);
    expect(Math.max(...script.map((line) => line.length))).toBeLessThan(1000);
  });

  it("are moved and bound again after an interruption at any change", async (test) => {
    const cluster = await startWithRook(test);
    const storageIds = { pool: 26, fs: null };
    const script = setupScript({ ...sampleClient, fs: null, folder: null, storageIds, csiVolumes });
    await cluster.run(script);
    let changes = 0;
    for (; ; changes += 1) {
      await cluster.addVolumes({ [`data${changes}`]: volume() });
      if (!(await cluster.paste(script.toSpliced(1, 0, failAfter(changes)), variables)).hasFailed) break;
      await cluster.run(script, variables);
      await cluster.untilBound();
      expect(await cluster.list("pv"), `after ${changes} changes`).toMatchObject(
        Array(changes + 1).fill(movedVolume),
      );
    }
    expect(changes).toBe(6);
    expect(await cluster.list("configmaps -l microceph-moving")).toEqual([]);
  });
});
