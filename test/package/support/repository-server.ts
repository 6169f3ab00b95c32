import { spawn } from "node:child_process";
import { join } from "node:path";
import type { TestRepository } from "#test/support/release-repository.ts";
import type { StockMachine, StockNetwork } from "./stock-machines.ts";

/** Serves a repository by HTTP at `address`, which the network's bridge must have. Returns a function that stops the server. */
export function serveRepository(
  network: StockNetwork,
  repository: TestRepository,
  address: string,
): () => void {
  const serve = [
    "python3",
    "-m",
    "http.server",
    "--bind",
    address,
    "--directory",
    repository.directory,
    "80",
  ];
  const child = spawn("ip", ["netns", "exec", network.namespace, ...serve], { stdio: "ignore" });
  return () => child.kill();
}

/** Makes the repository at `address` the cluster's source of updates, which only root can do. */
export async function trustRepository(
  member: StockMachine,
  repository: TestRepository,
  address: string,
): Promise<void> {
  member.put(join(repository.directory, "microceph-mesh.gpg"), "/root/key.gpg");
  await member.until(`microceph update channel edge --source http://${address} --key key.gpg`);
}
