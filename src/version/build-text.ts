// Builds in sentences for owners. JSON fields, file names and `--version` have the full build.
import { isEarlierBuild } from "./build-order.ts";

interface BuildParts {
  /** The release, followed by the commit if the build is not that release itself. */
  readonly product: string;
  readonly ceph: string | undefined;
  /** When the build's newest package list was published. Empty if no programs are bundled. */
  readonly programs: string;
}

const buildForm =
  /^([\d.]+)(?:~(\d{12})\.(\w+)(\.mod)?)?(?:\+ceph(\d+\.\d+\.\d+)(?:\.\d+)?\.(\d{12}|\d{8}))?$/;

function partsOf(build: string): BuildParts | null {
  const [, release, committed, commit, changed = "", ceph, stamp = ""] = buildForm.exec(build) ?? [];
  if (release === undefined) return null;
  const revision = commit === "nogit" ? committed : commit?.slice(0, 7);
  return {
    product: revision === undefined ? release : `${release}~${revision}${changed}`,
    ceph,
    programs: stamp.replace(/^(\d{4})(\d\d)/, "$1-$2-").replace(/(\d\d)(\d\d)$/, " $1:$2"),
  };
}

/** `0.2.0 (2026-10-30 08:08)`. The date tells two rebuilds of one commit apart. A build of another form is unchanged. */
export function shortBuild(build: string): string {
  const parts = partsOf(build);
  if (parts === null) return build;
  return parts.programs === "" ? parts.product : `${parts.product} (${parts.programs})`;
}

/** Sentences about what `next` changes. Empty if it is not later than `present`, or if the builds do not show that. */
export function whatIsNew(present: string | null, next: string): string[] {
  if (present === null || !isEarlierBuild(present, next)) return [];
  const [before, after] = [partsOf(present), partsOf(next)];
  if (before === null || after === null) return [];
  // Two builds of a modified checkout can differ in anything.
  const unchanged = after.product.endsWith(".mod") ? [] : "MicroCeph Mesh itself is unchanged.";
  return [
    before.product === after.product
      ? unchanged
      : `MicroCeph Mesh ${after.product} replaces ${before.product}.`,
    after.ceph === undefined || after.ceph === before.ceph
      ? []
      : `Ceph ${after.ceph} replaces ${before.ceph ?? "the distribution's Ceph"}.`,
    after.programs > before.programs ? "The included programs, such as Samba, get Debian's newer fixes." : [],
  ].flat();
}
