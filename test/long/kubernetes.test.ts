// The setup script for Kubernetes, with a real API server and without Ceph.
import { expect, it } from "vitest";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import { setupScript, undoScript } from "#features/access/connect/setup/scripts.ts";
import { Kubernetes } from "#test/lab/support/kubernetes.ts";
import {
  driver,
  driverTypes,
  type KubernetesObject,
  namespace,
  plugins,
  sampleClient,
} from "#test/lab/support/kubernetes-objects.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const label = "prod-1a2b3c4d";
const [operator, helm] = ["ceph-csi-operator-system", "ceph-csi-driver"];
const [rbd, cephfs] = ["rbd.csi.ceph.com", "cephfs.csi.ceph.com"];
const script = setupScript(sampleClient);
const scriptWithoutWait = script.map((line) => line.replace("+ 300", "+ 0"));
const undo = undoScript(sampleClient);
const setupKinds = "secrets,clientprofiles,cephconnections,storageclasses";

const failure = (text: string): object => ({ hasFailed: true, output: expect.stringContaining(text) });
const namespacesOf = async (cluster: Kubernetes, kinds: string): Promise<unknown[]> =>
  (await cluster.list(kinds)).map(({ metadata }) => metadata.namespace);

/** The operator's all-in-one manifest has this binding, but no drivers. */
const accountBinding = (type: string): KubernetesObject => ({
  ...{ apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRoleBinding", metadata: { name: type } },
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: type },
  subjects: [
    { kind: "ServiceAccount", name: `ceph-csi-operator-${type}-ctrlplugin-sa`, namespace: operator },
  ],
});

labSuite("the setup script for Kubernetes", () => {
  it("uses Helm's drivers, can be repeated, adds snapshot classes, and is undone", async (test) => {
    const cluster = await Kubernetes.start(test);
    await cluster.installOperator();
    await cluster.apply(namespace(operator));
    await cluster.installDrivers(helm);
    expect(await cluster.run(script)).not.toMatch(/snapshot|warning/i);
    expect(await namespacesOf(cluster, "drivers,secrets,clientprofiles,cephconnections")).toEqual(
      Array(5).fill(helm),
    );
    const before = await cluster.list(`drivers,${setupKinds}`);

    await cluster.installSnapshots();
    const output = await cluster.run(script, { CSI_NAMESPACE: operator });
    expect.soft(await cluster.list(`drivers,${setupKinds}`)).toEqual(before);
    expect.soft(output.match(/(?<=turned off in the driver )\S+(?=\.)/g)).toEqual([rbd]);
    const parameters = { clusterID: label, "csi.storage.k8s.io/snapshotter-secret-namespace": helm };
    expect
      .soft(await cluster.list("volumesnapshotclasses"))
      .toMatchObject([cephfs, rbd].map((name) => ({ driver: name, parameters })));

    await cluster.apply({
      ...{
        apiVersion: "snapshot.storage.k8s.io/v1",
        kind: "VolumeSnapshotContent",
        metadata: { name: "daily" },
      },
      status: { snapshotHandle: `0001-000d-${label}-000000000000001a-1` },
    });
    expect(await cluster.paste(undo)).toEqual(failure("still use the cluster: daily"));
    await cluster.kubectl("delete volumesnapshotcontents daily");
    await cluster.run(undo);
    expect(await cluster.list(`${setupKinds},volumesnapshotclasses`)).toEqual([]);
    await cluster.run(undo);
    expect(await namespacesOf(cluster, "drivers")).toEqual([helm, helm]);
  });

  it("makes kernels prefer encryption unless a node is too old, and keeps the user's map options", async (test) => {
    const cluster = await Kubernetes.start(test);
    await cluster.installOperator();
    await cluster.installDrivers(helm);
    const endpoints = [monitorAddresses("192.0.2.1")];
    const preferring = setupScript({ ...sampleClient, endpoints, encryption: "prefer" });
    const mapOptions = (): Promise<string> =>
      cluster.kubectl(`get storageclass ${label}-rbd -o jsonpath={.parameters.mapOptions}`);
    const connection = async (): Promise<string> =>
      JSON.stringify((await cluster.list("cephconnections,clientprofiles")).map(({ spec }) => spec));
    await cluster.run(preferring);
    expect(await mapOptions()).toBe("ms_mode=prefer-secure");
    expect(await connection()).toMatch(/192.0.2.1:3300.*"ms_mode":"prefer-secure"/);

    const own = await cluster.kubectl(`get storageclass ${label}-rbd -o json`);
    await cluster.kubectl(
      "replace --force -f -",
      own.replace("ms_mode=prefer-secure", "krbd:rxbounce;nbd:x"),
    );
    await cluster.run(preferring);
    expect(await mapOptions()).toBe("krbd:ms_mode=prefer-secure,rxbounce;nbd:x");

    await cluster.kubectl("replace --force -f -", own);
    const status = { nodeInfo: { kernelVersion: "5.10.0-35-amd64" } };
    await cluster.kubectl(
      "create -f -",
      JSON.stringify({ apiVersion: "v1", kind: "Node", metadata: { name: "old" }, status }),
    );
    expect(await cluster.run(preferring)).toContain("not encrypted");
    expect(await mapOptions()).toBe("");
    expect(await connection()).toContain("192.0.2.1:6789");
    expect(await connection()).not.toContain("ms_mode");
  });

  it("creates drivers only beside their service accounts, and succeeds only when they are ready", async (test) => {
    const cluster = await Kubernetes.start(test);
    expect(await cluster.paste(script)).toEqual(failure("Install the ceph-csi operator"));
    await cluster.installOperator();
    await cluster.apply(namespace(operator), accountBinding("rbd"));
    await cluster.kubectl("create serviceaccount cephfs-ctrlplugin-sa");
    expect(await cluster.paste(script)).toEqual(failure("no cephfs driver"));
    expect(await cluster.list(`drivers,${setupKinds}`)).toEqual([]);

    await cluster.apply(accountBinding("cephfs"));
    expect(await cluster.paste(scriptWithoutWait)).toEqual(failure(`${rbd} is not ready`));
    expect(await namespacesOf(cluster, "drivers")).toEqual([operator, operator]);
    await cluster.apply(
      ...plugins(operator, rbd),
      ...plugins(operator, cephfs, { controllers: 1, nodes: 0 }),
    );
    expect(await cluster.paste(scriptWithoutWait)).toEqual(failure(`${cephfs} is not ready`));
    await cluster.apply(...plugins(operator, cephfs));
    await cluster.run(script);
  });

  it("repairs a setup beside duplicate drivers, and updates the key where volumes expect it", async (test) => {
    const cluster = await Kubernetes.start(test);
    await cluster.installOperator();
    await cluster.apply(namespace(operator), driver(operator, rbd), driver(operator, cephfs));
    await cluster.paste(scriptWithoutWait);
    const classes = await cluster.list("storageclasses");
    await cluster.installDrivers("storage");

    const output = await cluster.run(setupScript({ ...sampleClient, key: "Ag==" }));
    expect(output).toContain(`${rbd} exists in the namespaces storage and ${operator}`);
    expect(await namespacesOf(cluster, "clientprofiles")).toContain("storage");
    expect(await cluster.list("secrets")).toMatchObject([
      { metadata: { namespace: operator }, data: { userKey: btoa("Ag==") } },
    ]);
    await cluster.run(script, { CSI_NAMESPACE: "storage" });
    expect(await cluster.list("storageclasses")).toEqual(classes);
    await cluster.run(undo);
    expect(await cluster.list(setupKinds)).toEqual([]);
  });

  it("prefers Rook's ready drivers, keeps the default class, and never leaves a driver with volumes", async (test) => {
    const cluster = await Kubernetes.start(test);
    await cluster.installOperator();
    await cluster.apply(namespace(operator), ...driverTypes.map(accountBinding));
    await cluster.paste(scriptWithoutWait);
    await cluster.apply(
      ...[rbd, cephfs].flatMap((name) => plugins(operator, name, { controllers: 0, nodes: 0 })),
    );
    const isDefault = "storageclass.kubernetes.io/is-default-class";
    await cluster.kubectl(`annotate storageclass ${label}-rbd ${isDefault}=true`);
    await cluster.installDrivers("rook-ceph", "rook-ceph.");

    await cluster.run(script);
    expect(await cluster.list("storageclasses")).toMatchObject([
      { provisioner: `rook-ceph.${cephfs}`, parameters: { fsName: "files" } },
      {
        provisioner: `rook-ceph.${rbd}`,
        parameters: { pool: "disks", imageFeatures: "layering" },
        metadata: { annotations: { [isDefault]: "true" } },
      },
    ]);
    expect(await namespacesOf(cluster, "clientprofiles")).toContain("rook-ceph");

    await cluster.addVolumes({
      data: { driver: `rook-ceph.${rbd}`, volumeHandle: "1", volumeAttributes: { clusterID: label } },
    });
    await cluster.installDrivers(operator);
    expect(await cluster.run(script)).not.toContain("replaced");
    await cluster.run(script, { CSI_NAMESPACE: operator });
    expect(await cluster.list("storageclasses")).toMatchObject([
      { provisioner: cephfs },
      { provisioner: `rook-ceph.${rbd}` },
    ]);
    expect(await cluster.paste(undo)).toEqual(failure("still use the cluster: data"));
  });
});
