// Loaded into microcephd. It appends one line for each program that the daemon starts, and for each Ceph command.
import type { ChildProcess } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { appendFileSync } from "node:fs";

delete process.env.NODE_OPTIONS;

function record(kind: "program" | "ceph", text: string): void {
  appendFileSync("/run/microcephd-work", `${kind} ${text.replaceAll("\n", " ").slice(0, 400)}\n`);
}

subscribe("child_process", (message) => {
  const child = (message as { process: ChildProcess }).process;
  child.once("spawn", () => {
    const line = child.spawnargs.join(" ").replace(/^setpriv --pdeathsig \w+ /, "");
    const ceph = /^ceph .*--admin_socket=(.*)/.exec(line)?.[1]?.trim();
    record("program", ceph === undefined ? line : `ceph ${ceph}`);
    if (ceph) record("ceph", ceph);
    if (ceph !== "" || child.stdin === null) return;
    // A `ceph` process without a command reads its commands from the standard input.
    const write = child.stdin.write.bind(child.stdin);
    child.stdin.write = (text: string) => {
      record("ceph", text.split("\n")[0] ?? "");
      return write(text);
    };
  });
});
