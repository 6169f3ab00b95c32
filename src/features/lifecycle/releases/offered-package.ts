import { installWhileFresh } from "#features/lifecycle/host-updates/fresh-install.ts";
import type { NodeWork } from "#node/define-job.ts";
import { shortBuild } from "#version/build-text.ts";
import type { OfferedPackage } from "./contract.ts";
import { FileStore } from "./file-store.ts";
import { originAt } from "./origins.ts";

/** Gives a fresh node the package that a line from `cluster add` offers, unless the node has that version or a later one. */
export function installOffered({ build, sha256, size, urls }: OfferedPackage, work: NodeWork): Promise<void> {
  const download = (): Promise<string> => {
    work.report(0, `downloading version ${shortBuild(build)}`);
    const store = new FileStore(work.daemon.settings.stateDir);
    return store.obtain({ type: "deb", sha256, size }, async () => urls.map(originAt), work.signal);
  };
  return installWhileFresh(build, download, work);
}
