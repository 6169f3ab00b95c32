// The model rebuilds the CRUSH map from Ceph's JSON. Ceph's `osdmaptool`, which reads the binary OSD map, is the reference.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { Change } from "#ceph/placement/changes.ts";
import { readSnapshot } from "#ceph/placement/read-snapshot.ts";
import { model } from "#test/support/placement.ts";

const directory = mkdtempSync(join(tmpdir(), "osdmap-"));
afterAll(() => rmSync(directory, { recursive: true }));
const tool = (program: string, line: string): string =>
  execFileSync(program, line.split(" "), { cwd: directory, encoding: "utf8", stdio: "pipe" });
const json = (text: string): object => JSON.parse(text.slice(text.indexOf("{"), text.lastIndexOf("}") + 1));

const weights = [0.00061, 0.00049, 0.00098, 0.00047, 0.00085, 0.00052, 0.00123, 0.00071];
const hosts = ["rule", "n-2", "n.3", "n4"];

/** Four hosts, each with a small hdd and a small ssd, and one pool that uses these steps. */
function createMap(steps: readonly string[], extra: string): void {
  const source = [
    ...["choose_local_tries 0", "choose_local_fallback_tries 0", "choose_total_tries 200"].map(
      (t) => `tunable ${t}`,
    ),
    ...["descend_once", "vary_r", "stable"].map((name) => `tunable chooseleaf_${name} 1`),
    ...weights.map((_, id) => `device ${id} osd.${id} class ${id % 2 === 0 ? "hdd" : "ssd"}`),
    "type 0 osd\ntype 1 host\ntype 11 root",
    ...hosts.map((host, index) => {
      const items = [2 * index, 2 * index + 1].map((id) => `item osd.${id} weight ${weights[id]}`);
      return `host h${host} {\nid ${-10 - 3 * index}\nid ${-40 - index} class ssd\nalg straw2\nhash 0\n${items.join("\n")}\n}`;
    }),
    `root default {\nid -1\nalg straw2\nhash 0\n${hosts.map((host) => `item h${host}`).join("\n")}\n}`,
    `rule theirs {\nid 0\ntype replicated\nmin_size 1\nmax_size 10\n${steps.map((step) => `step ${step}`).join("\n")}\n}`,
    extra,
  ];
  writeFileSync(join(directory, "crush.txt"), source.join("\n"));
  tool("crushtool", "-c crush.txt -o crush");
  tool("osdmaptool", "map --createsimple 8 --with-default-pool --pg-bits 4 --pgp-bits 4 --clobber");
  tool("osdmaptool", "map --import-crush crush --save");
}

async function predicted(changes: readonly Change[]): Promise<string[]> {
  const answers: Record<string, object> = {
    "osd dump": json(tool("osdmaptool", "map --mark-up-in --dump json")),
    "osd crush dump": json(tool("crushtool", "-i crush --dump")),
    "osd df": { nodes: [] },
    df: { pools: [] },
    "pg dump pgs": {},
  };
  const ceph = {
    mgrStat: async () => ({ available: true }),
    run: async (words: readonly string[]) => answers[words.join(" ")],
  };
  const { pools } = await model.predict(await readSnapshot(ceph as unknown as CephCommands), changes);
  return pools.flatMap(({ mapping }) => mapping.map((osds) => osds.join(",")));
}

function reference(options = ""): string[] {
  const output = tool("osdmaptool", `map --mark-up-in --test-map-pgs-dump ${options}`.trim());
  return [...output.matchAll(/^\d+\.[0-9a-f]+\t\[([\d,]*)\]/gm)].map(([, osds = ""]) => osds);
}

const overHosts = ["take default", "chooseleaf firstn 0 type host", "emit"];
const weightSet =
  "choose_args 18446744073709551615 {\n{\nbucket_id -1\nweight_set [\n[ 0.25 0.5 0.125 1.0 ]\n]\n}\n}";

it.each([
  ["over hosts", overHosts, ""],
  ["of one device class", ["take default class ssd", "chooseleaf firstn 0 type host", "emit"], ""],
  ["with two levels", ["take default", "choose firstn 2 type host", "choose firstn 2 type osd", "emit"], ""],
  ["under the balancer's weight set", overHosts, weightSet],
])("maps a rule %s as osdmaptool does", async (_name, steps, extra) => {
  createMap(steps, extra);
  expect(reference()).toHaveLength(128);
  expect(await predicted([])).toEqual(reference());
  expect(await predicted([{ kind: "out-osds", osds: [3] }])).toEqual(reference("--mark-out 3"));
});

it("maps a removed OSD as osdmaptool maps an OSD whose CRUSH weight is 0", async () => {
  createMap(overHosts, "");
  expect(await predicted([{ kind: "remove-osds", osds: [2] }])).toEqual(
    reference("--adjust-crush-weight 2:0"),
  );
});
