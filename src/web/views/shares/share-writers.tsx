import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { ShareRow } from "#features/access/shares/contract.ts";
import {
  effectOnFiles,
  mixedWritersText,
  type Squash,
  type Writer,
} from "#features/storage/share-volumes/rights.ts";
import { Select } from "../../kit/form.tsx";
import { Notice } from "../../kit/layout.tsx";

const writerOptions = [
  ["smb", "Only SMB"],
  ["nfs", "Only NFS"],
  ["both", "Both SMB and NFS"],
] as const;
const squashOptions = [
  ["root", "Each user, except root"],
  ["none", "Each user, including root (for containers)"],
  ["all", "One common owner"],
] as const;

interface Writers {
  readonly writer: Writer;
  /** Undefined unless only NFS writes. */
  readonly squash: Squash | undefined;
  readonly changesFiles: boolean;
  readonly fields: VNode;
}

/** The choice of who may change a share's files, given the protocols that the form offers. */
export function useWriters(share: ShareRow | undefined, smb: boolean, nfs: boolean): Writers {
  const [chosen, setWriter] = useState<Writer>(share?.writer ?? "smb");
  const [chosenSquash, setSquash] = useState<Squash>();
  // Turning one protocol of a share off must not give the other one write access.
  const writer = share !== undefined || (smb && nfs) ? chosen : nfs ? "nfs" : "smb";
  const isWritable = { smb, nfs, both: smb || nfs }[writer];
  const usualSquash =
    share === undefined ? "root" : share.writer === "nfs" ? (share.squash ?? "root") : "all";
  const squash = writer === "nfs" && nfs ? (chosenSquash ?? usualSquash) : undefined;
  const effect =
    share === undefined ? null : effectOnFiles(share, { writer, squash: squash ?? share.squash });
  const fields = (
    <>
      {((smb && nfs) || !isWritable || writer !== (share?.writer ?? writer)) && (
        <Select
          label="Who may change files"
          name="writer"
          options={writerOptions}
          value={writer}
          onChange={(value) => setWriter(value as Writer)}
        />
      )}
      {!isWritable && (smb || nfs) && (
        <Notice tone="warning">
          If you turn {writer.toUpperCase()} off, the share becomes read-only, because the other protocol has
          no write access.
        </Notice>
      )}
      {writer === "both" && <Notice tone="info">{mixedWritersText}</Notice>}
      {squash !== undefined && (
        <Select
          label="Who owns the files that NFS clients store"
          name="squash"
          options={squashOptions}
          value={squash}
          onChange={(value) => setSquash(value as Squash)}
        />
      )}
      {effect !== null && <Notice tone="warning">{effect}</Notice>}
    </>
  );
  return { writer, squash, changesFiles: effect !== null, fields };
}
