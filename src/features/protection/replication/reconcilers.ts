import { removeRemoteConfs } from "../../../ceph/config/remote-conf.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { importsOf, writeRemoteFiles } from "./remotes.ts";

/** Each member has NAME.conf and NAME.keyring of every imported site. Ceph is asked at the start and after a change. */
export const followRemotes: ReconcilerFactory = (member) => {
  let followed: string | undefined;
  return [
    {
      triggers: ["document"],
      failureMessage: "could not write the configuration files of the imported sites yet",
      run: async (signal) => {
        const imports = importsOf(member);
        const wanted = JSON.stringify(imports);
        if (wanted === followed) return;
        await removeRemoteConfs(member.deps.cephNode.deps.paths, Object.keys(imports));
        for (const name of Object.keys(imports)) await writeRemoteFiles(member, name, signal);
        followed = wanted;
      },
    },
  ];
};
