import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { removeRemoteConfs } from "#ceph/config/remote-conf.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { fileMirrorKind, imageMirrorKind } from "./kinds.ts";
import { importsOf, writeRemoteFiles } from "./remotes.ts";

/** Each member has NAME.conf and NAME.keyring of every imported site. Ceph is asked at the start and after a change. */
export const remoteFilesReconciler: ReconcilerFactory = (member) => {
  let followed: string | undefined;
  return [
    {
      triggers: ["document"],
      failureMessage: "could not write the configuration files of the imported sites yet",
      run: async (signal) => {
        const imports = importsOf(member);
        const wanted = JSON.stringify(imports);
        if (wanted === followed) return;
        await removeRemoteConfs(pathsOf(member), Object.keys(imports));
        for (const name of Object.keys(imports)) await writeRemoteFiles(member, name, signal);
        followed = wanted;
      },
    },
  ];
};

const connectedKey = "replication/connected-imports";
const importsSchema = z.record(z.string(), z.string()).catch({});

/**
 * Restarts this node's mirror daemons after a site was imported again. cephfs-mirror reads a peer's key and addresses
 * only once, and rbd-mirror can wait forever for a connection to the old addresses to end.
 */
export const reconnectMirrors: ReconcilerFactory = (member) => {
  const { cephNode } = member.deps;
  const { memory } = cephNode.deps;
  let connected: Readonly<Record<string, unknown>> | undefined;
  return [
    {
      triggers: ["document"],
      failureMessage: "could not restart the mirror daemons after a site was imported again",
      run: async (signal) => {
        const imports = importsOf(member);
        connected ??= importsSchema.parse(memory.get(connectedKey));
        if (isDeepStrictEqual(imports, connected)) return;
        const isReimported = Object.entries(connected).some(([name, id]) => (imports[name] ?? id) !== id);
        for (const kind of isReimported ? [imageMirrorKind, fileMirrorKind] : []) {
          const daemon = cephNode.daemons.of(kind);
          if ((await daemon.storedKey()) !== undefined)
            await daemon.restart({ report: () => undefined, signal });
        }
        memory.put(connectedKey, imports);
        connected = imports;
      },
    },
  ];
};
