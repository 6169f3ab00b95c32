import { globSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, request, type Server } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { Command } from "commander";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { buildProgram } from "#cli/program.ts";
import type { Json } from "#ids/json.ts";
import { type RunningServer, runServer } from "../api/running-server.ts";
import { freshStatus, healthyStatus } from "../api/stub-operations.ts";
import { microceph, TestIo } from "./run-in-process.ts";

/** Clears a terminal, begins a line of its own, and turns what follows round. */
const poison = "\u001b[2J\u009b1m\nFORGED \u202e\u2028";

/** A daemon between the program and the real server: in its answers every text has been spoilt by other nodes. */
class SpoiltDaemon {
  readonly #server: Server;
  api!: RunningServer;
  stateDir = "";
  /** Texts that were spoilt. */
  spoilt = 0;

  constructor() {
    this.#server = createServer((asked, answer) => {
      const { method, url: path, headers } = asked;
      const passed = request({ socketPath: this.api.socketPath, method, path, headers }, async (reply) => {
        let text = "";
        for await (const part of reply.setEncoding("utf8")) text += part;
        answer.writeHead(reply.statusCode ?? 500, { "content-type": reply.headers["content-type"] ?? "" });
        answer.end(this.#spoil(text));
      });
      asked.pipe(passed);
    });
  }

  async start(): Promise<void> {
    this.api = await runServer();
    this.stateDir = await mkdtemp(join(tmpdir(), "mc-spoilt-"));
    await new Promise<void>((resolve) => this.#server.listen(join(this.stateDir, "control.socket"), resolve));
  }

  async stop(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve));
    await this.api[Symbol.asyncDispose]();
    await rm(this.stateDir, { recursive: true, force: true });
  }

  /** One document, a document on each line, or plain text. */
  #spoil(text: string): string {
    try {
      const { metadata, ...envelope } = JSON.parse(text);
      if (metadata === undefined) throw new SyntaxError("no envelope");
      return JSON.stringify({ ...envelope, metadata: this.#inside(metadata) });
    } catch {
      return text
        .split("\n")
        .map((line) => {
          if (line === "") return line;
          this.spoilt += 1;
          // In plain text a line break is the daemon's own.
          const spoilt = line + poison.replace("\n", "");
          return line.startsWith("{") ? JSON.stringify(this.#inside(JSON.parse(line))) : spoilt;
        })
        .join("\n");
    }
  }

  #inside(value: Json): Json {
    if (Array.isArray(value)) return value.map((item) => this.#inside(item));
    if (typeof value === "object" && value !== null) {
      const isJob = "progress" in value;
      return Object.fromEntries(
        Object.entries(value).map(([name, item]) => {
          // By these the program finds its way; a job's are the own daemon's.
          const isKept = isJob ? ["id", "state"].includes(name) : name === "type" || name === "state";
          // Most of the time there is nothing to warn of.
          if (name === "warnings" && Array.isArray(item) && item.length === 0) return [name, [poison]];
          return [name, isKept ? item : this.#inside(item)];
        }),
      );
    }
    if (typeof value !== "string") return value;
    this.spoilt += 1;
    // After the host, what is a URL stays one.
    return `${value}${value.includes("://") ? "/" : ""}${poison}`;
  }
}

const daemon = new SpoiltDaemon();
let file: string;
beforeAll(async () => {
  await daemon.start();
  file = join(daemon.stateDir, "file");
  await writeFile(file, "-----BEGIN CERTIFICATE-----\n");
  daemon.api.operations.emit("member.alive", { peer: "p", handle: "n2" });
});
afterAll(() => daemon.stop());

/** For each command arguments with which it asks the daemon, and what its job comes to where the stub has nothing. */
const lines: Readonly<Record<string, string | { readonly line: string; readonly result: Json }>> = {
  init: "",
  "cluster bootstrap": { line: "", result: { fsid: "f" } },
  "cluster list": "",
  "cluster rename": "n2 attic",
  "cluster migrate": "n1 n2",
  "cluster take-back": { line: "n2", result: { name: "n2", osds: [1], warnings: ["w"] } },
  "cluster sql": "SELECT*FROM(disks)",
  "cluster bootstrap-ceph": "",
  "cluster adopt": "- --fsid 00000000-1111-2222-3333-444444444444 --mon-hosts 10.0.0.7",
  "cluster take-over": "--yes",
  "cluster move-in": "osd.1",
  "cluster config list": "",
  "cluster config get": "osd_max_backfills",
  "cluster config set": "osd_max_backfills 5 --wait",
  "cluster config reset": "osd_max_backfills",
  "cluster encryption show": "",
  "cluster encryption set": "strict",
  "cluster network show": "",
  "cluster network set": "--cluster 10.9.0.0/24",
  "cluster add": "n4",
  "cluster join": "0123456789abcdef0123",
  "cluster token list": "",
  "cluster token remove": "n4",
  "cluster maintenance enter": "n2",
  "cluster maintenance exit": "n2",
  "cluster rotate-keys": "",
  "cluster upgrade plan": "",
  "cluster upgrade check": "",
  "cluster upgrade run": "",
  "cluster reset": "",
  "cluster recover": "",
  "cluster backup": "FILE --passphrase-file FILE",
  "cluster restore": "FILE --passphrase-file FILE",
  "cluster export": "simple",
  "cluster remove": "n2",
  "cluster leave": "",
  "cluster failure-domain show": "",
  "cluster failure-domain plan": "host",
  "cluster failure-domain set": "osd",
  "cluster zone list": "",
  "cluster zone set": "n1 a",
  "cluster zone reset": "n1",
  doctor: "",
  ui: "",
  "disable ui": "",
  "account list": "",
  "account set-role": "alice viewer",
  "account remove": "alice",
  "account history": "",
  "certificate authority": "",
  "name show": "",
  "name set": "nas",
  "disable name": "",
  "jobs cancel": "job-1",
  "jobs list": "",
  "jobs show": "job-1",
  completion: "bash",
  explain: "n2",
  plan: "",
  history: "n2",
  "disk add": {
    line: "--osd-match eq(@type,nvme) --dry-run",
    result: {
      report: [{ path: "/dev/vdb", report: "Failure", error: "it is mounted" }],
      dryRun: {
        devices: [{ path: "/dev/vdb", model: "BIG", vendor: "ACME", type: "nvme", sizeBytes: 2 ** 40 }],
        plan: [{ path: "/dev/vdb", wal: null, db: null }],
      },
    },
  },
  "disk adopt": "",
  "disk remove": "osd.3",
  "disk replace": "osd.3 /dev/sdz",
  "disk encryption-support": "",
  "disk list": "",
  "disk restart": "osd.1",
  "disk stop": "osd.1",
  "disk start": "osd.1",
  "disk rotate-key": "osd.1",
  "mesh status": "",
  "mesh approve": "n4",
  "mesh add": "10.0.0.7",
  "mesh peers": "",
  "mesh deny": "n4",
  "mesh admission": "",
  "mesh setting list": "",
  "mesh setting get": "grace.monitor",
  "mesh setting set": "grace.monitor 300",
  "mesh setting reset": "grace.monitor",
  "mesh fingerprint": "",
  "mesh join": "other",
  "mesh release": "",
  "enable rgw": "",
  "enable ingress": "--vip 10.0.0.100/24",
  "enable nfs": "--cluster-id share",
  "enable rbd-mirror": "",
  "enable cephfs-mirror": "",
  "enable mon": "--target n2",
  "enable mgr": "--target n2",
  "enable mds": "--target n2",
  "enable dashboard": "",
  "enable prometheus": "",
  "certificate set": "rgw --ssl-certificate FILE --ssl-private-key FILE",
  "disable dashboard": "",
  "disable prometheus": "",
  "disable mon": "--target n1",
  "disable mgr": "--target n1",
  "disable mds": "--target n1",
  "disable rgw": "--all",
  "disable nfs": "--cluster-id share --target n2",
  "disable ingress": "--target n2",
  "disable rbd-mirror": "--all",
  "disable cephfs-mirror": "--all",
  "s3 user add": "alice",
  "s3 user list": "",
  "s3 user key": "alice",
  "s3 user remove": "alice",
  "s3 bucket create": "photos --owner alice",
  "s3 bucket list": "",
  "pool list": "",
  "pool create": "images",
  "pool remove": "data --yes-i-really-mean-it",
  "pool convert": "--dry-run",
  "pool set-rf": "--size 2 data --dry-run",
  "fs list": "",
  "fs create": "work",
  "fs remove": "home --yes-i-really-mean-it",
  "nfs export create": "/home --fs home --client *",
  "nfs export list": "",
  "nfs export remove": "/home",
  "remote import": "simple dG9rZW4= --local-name magical",
  "remote list": "",
  "remote remove": "simple",
  "replication enable cephfs": "--volume home --remote magical --dir-path /a",
  "replication enable rbd": "images --remote simple",
  "replication disable cephfs": "--volume home --dir-path /a",
  "replication disable rbd": "images/one --force",
  "replication list cephfs": "",
  "replication list rbd": "",
  "replication status cephfs": "home",
  "replication status rbd": "images/one",
  "replication configure rbd": "images/one --schedule 2h",
  "replication resync rbd": "images",
  "replication promote rbd": "--remote simple --yes-i-really-mean-it",
  "replication demote rbd": "--remote simple --yes-i-really-mean-it",
  "client rekey": "laptop --older",
  "client keep-older": "laptop",
  "client kernel-key": "rbd",
  "client config list": "",
  "client config get": "rbd_cache_size",
  "client config set": "rbd_cache false",
  "client config reset": "rbd_cache --yes-i-really-mean-it",
  "log set-level": "debug",
  "log get-level": "",
  events: "",
  metrics: "",
  status: "",
  waitready: "--timeout 1",
};

function leaves(command: Command, path: readonly string[] = []): string[] {
  if (command.commands.length === 0) return [path.join(" ")];
  return command.commands.flatMap((one) => leaves(one, [...path, one.name()]));
}

/** What our own hand puts on a terminal: colours, and a line or a screen that is written anew. */
const esc = String.fromCharCode(27);
const ours = new RegExp(`${esc}\\[[0-9;]*m|\\r${esc}\\[K|${esc}\\[H${esc}\\[2J`, "g");

describe("what other nodes say cannot draw on the terminal", async () => {
  const all = leaves(await buildProgram(new TestIo()));

  test("the arguments above belong to existing commands", () => {
    expect(Object.keys(lines).filter((leaf) => !all.includes(leaf))).toEqual([]);
  });

  test.for(all)("%s", async (leaf) => {
    const said = lines[leaf];
    const { line, result } = typeof said === "object" ? said : { line: said ?? "", result: null };
    for (const format of ["table", "json", "yaml", "terminal"]) {
      Object.assign(daemon.api.operations, {
        report: leaf === "cluster bootstrap" ? freshStatus() : healthyStatus(),
        jobResult: result,
      });
      const isTTY = format === "terminal";
      const io = new TestIo({ stdoutTTY: isTTY, stderrTTY: isTTY });
      io.answers = ["n9", "", "/dev/vdb", "no", "no", ""];
      const words = `${leaf} ${line}${isTTY ? "" : ` --format ${format}`}`.replaceAll("FILE", file);
      const { stdout, stderr } = await microceph(daemon.stateDir, words, io);
      const shown = `${stdout}\n${stderr}`.replaceAll(isTTY ? ours : "", "");
      const seen = `${words}\n${JSON.stringify(shown)}`;
      if (said !== undefined) expect(stderr, words).not.toContain("[USAGE]");
      expect(shown, seen).not.toMatch(/[^\P{C}\n]|[\u2028\u2029]/u);
      expect(shown, seen).not.toMatch(/^FORGED/m);
    }
  });

  test("as commands print through the session alone", () => {
    // The session itself; errors, progress and help, where there is none; and the terminal. The warnings about a
    // secret contain only our own words.
    const may = [
      "session.ts",
      "failure.ts",
      "job-progress.ts",
      "program.ts",
      "main.ts",
      "secret-input.ts",
    ].map((name) => `cli/${name}`);
    const source = resolve(import.meta.dirname, "../../../src");
    const others = globSync(["cli/**", "features/*/*/*command*"], { cwd: source }).filter(
      (name) =>
        name.endsWith(".ts") &&
        !may.includes(name) &&
        /\.write\(|console\.|process\.std/.test(readFileSync(join(source, name), "utf8")),
    );
    expect(others).toEqual([]);
  });
});
