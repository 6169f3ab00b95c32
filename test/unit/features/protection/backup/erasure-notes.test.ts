import { expect, it } from "vitest";
import { erasureNotes } from "#features/protection/backup/sources/file-sources.ts";
import type { CephWork } from "#node/define-job.ts";
import { partial } from "#test/support/partial-member.ts";

it.each([
  ["cephfs.shares.erasure-2-2", [expect.stringContaining("`microceph share set photos --erasure auto`")]],
  ["cephfs.shares.erasure", []],
  ["cephfs.other.erasure-2-2", []],
])(
  "says whether a share that is restored beside the pool %s may have lost its erasure coding",
  (name, notes) => {
    const work = partial<CephWork>({ cluster: { cephView: { maps: { pools: [{ name }] } } } });
    expect(erasureNotes(work, { fs: "shares", name: "photos" })).toEqual(notes);
  },
);
