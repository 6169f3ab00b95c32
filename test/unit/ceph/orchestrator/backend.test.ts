// What `ceph orch` answers, on Ceph's own Python classes and canned replies of the API.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { prepareManagerModules } from "#ceph/orchestrator/manager-modules.ts";
import { handle } from "#ids/ids.ts";

const system = "/usr/share/ceph/mgr";
const has = (words: string): unknown => expect.stringContaining(words);

describe.skipIf(!existsSync(system))("ceph orch", { timeout: 120_000 }, () => {
  let folder = "";
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "orch-backend-"));
    await prepareManagerModules(cephPaths(folder), handle("n1"));
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function answer(call: string, jobs: readonly object[] = [{}]): Promise<unknown> {
    const env = { PYTHONPATH: `${folder}/data/mgr/ceph-n1/modules:${system}`, PYTHONPYCACHEPREFIX: folder };
    const args = [join(import.meta.dirname, "ask-backend.py"), call, JSON.stringify(jobs)];
    return JSON.parse((await promisify(execFile)("/usr/bin/python3", args, { env })).stdout);
  }

  const running = { state: "running" };
  const checked = (done: boolean): object => ({
    kind: "cluster.maintenance",
    result: { done, steps: [{ error: "not safe" }] },
  });

  it.each([
    ["refused", [running, checked(false)], { refused: "not safe" }],
    ["forced", [checked(true)], { said: has("done") }],
    ["unfinished", [running], { refused: has("not done yet") }],
  ])("reports maintenance that is %s", async (_, jobs, expected) => {
    expect(await answer("orch.enter_host_maintenance('n1')", jobs)).toMatchObject(expected);
  });

  it.each([
    ["placed", "unknown"],
    ["waiting", "error"],
  ])("lists a %s ingress that forwards nothing as %s", async (state, said) => {
    const report = `{'nodes': [{'node': 'n1', 'url': None, 'state': '${state}'}]}`;
    const setUp = `mirror.update(service='ingress') or answers.update({'/1.0/services/ingress': ${report}})`;
    expect(await answer(`${setUp} or orch.list_daemons().result[0].status.name`)).toMatchObject({ said });
  });

  it("reports a disk that was refused", async () => {
    const report = [{ path: "/dev/vdb", report: "Failure", error: "is mounted" }];
    expect(
      await answer("orch.create_osds(all_disks())", [{ kind: "disk.add", result: { report } }]),
    ).toMatchObject({ refused: "/dev/vdb: is mounted" });
  });

  it.each([
    ["remove_osds(['1'], force=True)", "--zap"],
    ["remove_osds(['2'], force=True, replace=True)", "--zap"],
    ["remove_osds(['1', 'n1'])", "n1 is not an OSD ID"],
    ["create_osds(all_disks(osds_per_device=2))", "osds_per_device"],
    ["remove_service('rbd-mirror.n1')", "there is no service"],
  ])("changes nothing for %s", async (call, words) => {
    expect(await answer(`orch.${call}`)).toEqual({ refused: has(words), changes: [] });
  });

  it("removes an OSD by force with --zap, and says that it erases the disk", async () => {
    expect(await answer("orch.remove_osds(['osd.2'], force=True, zap=True)")).toEqual({
      said: has("erased in the background"),
      changes: ["DELETE /1.0/disks/2"],
    });
  });

  it("shows the disks of a dry run", async () => {
    expect(await answer("preview_table_osd(orch.plan([all_disks()]).result)")).toEqual({
      said: expect.stringMatching(/n1 .*\/dev\/vdb/),
      changes: [],
    });
  });

  it("says what a service waits for", async () => {
    const job = { kind: "service.place", result: { waits_for: "an OSD" } };
    expect(await answer("orch.apply_nfs(ServiceSpec('nfs', 'a'))", [job])).toMatchObject({
      said: "nfs.a: waits for an OSD",
    });
  });

  it.each([
    ["nfs().export_mgr.list_exports('a')", "no answer"],
    ["nfs([]).clusters.create_nfs_cluster('a', None, port=None)", "needs running OSDs"],
  ])("refuses %s without a traceback", async (call, words) => {
    expect(await answer(call)).toEqual({ refused: has(words), changes: [] });
  });

  it("ends the removal of an NFS cluster once its gateways are gone", async () => {
    const call = "nfs([['n1'], ['n1', 'n2'], ['n2']]).clusters.delete_nfs_cluster('a') or ''";
    expect(await answer(call)).toEqual({
      said: "",
      changes: ["look", "DELETE /1.0/services/nfs", "look", "look"],
    });
  });

  it("takes its own export, and changes only what was edited", async () => {
    const said = expect.arrayContaining(["rgw.microceph is unchanged"]);
    expect(await answer("orch.apply(exported())")).toEqual({ said, changes: [] });
    expect(await answer("orch.apply(exported(lambda text: text.replace('- n2', '- n3')))")).toEqual({
      said,
      changes: ["PUT /1.0/services/nfs"],
    });
  });

  it.each([
    ["'cephfs-mirror', hosts=['n1'], count=3", "3 with n1"],
    ["'cephfs-mirror', hosts=['n1']", "1 with n1"],
    ["'cephfs-mirror', hosts=['n2', 'n1'], count=1", "1 with n1"],
    ["'cephfs-mirror', host_pattern='*', count=3", "2 with n1 n2"],
    ["'nfs', hosts=['n1'], count=2", "None with n1"],
    ["'mds', hosts=['n1'], count=2", "None with n1"],
  ])("places %s", async (placement, said) => {
    expect(await answer(`placed(${placement})`)).toMatchObject({ said });
  });

  it("refuses more than one daemon of a service on a host", async () => {
    expect(await answer("placed('nfs', host_pattern='*', count_per_host=2)")).toEqual({
      refused: has("leave count-per-host out"),
      changes: [],
    });
  });

  it("changes no service of a file that has a placement which no member matches", async () => {
    const edit = "text.replace('.10/', '.11/').replace('hosts:\\n  - n2', 'label: none')";
    expect(await answer(`orch.apply(exported(lambda text: ${edit}))`)).toEqual({
      refused: has("no member matches"),
      changes: [],
    });
  });

  it.each([
    ["once, with the first map that has OSDs enough", "([], False), ([], True), ([], True)", "[1]"],
    ["not in a cluster that has had pools", "(['data'], True), ([], True)", "[]"],
    ["not where mgr_pool forbids it", "([], True), allowed=False", "[]"],
  ])("makes the pool .mgr %s", async (_, maps, said) => {
    expect(await answer(`pools_made(${maps})`)).toMatchObject({ said });
  });

  it("answers the calls of Ceph's Prometheus module, each of which would otherwise leave a crash dump", async () => {
    expect(await answer("orch.get_security_config()")).toMatchObject({ said: { security_enabled: false } });
    expect(await answer("orch.node_proxy_fullreport()")).toEqual({ said: {}, changes: [] });
  });

  it("sees that cephfs-mirror runs", async () => {
    expect(await answer("orch.list_daemons().result[0].status_desc")).toMatchObject({ said: "running" });
  });
});
