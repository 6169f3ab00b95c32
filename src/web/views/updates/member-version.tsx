import type { VNode } from "preact";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { buildText } from "#cli/render/words.ts";
import { shortBuild } from "#version/build-text.ts";

/** The short version that a member runs, with the full build as its tooltip. */
export function MemberVersion({ member }: { readonly member: MemberStatus }): VNode {
  const { build, lastBuild, previousBuild } = member;
  const short = {
    build: build && shortBuild(build),
    lastBuild: lastBuild && shortBuild(lastBuild),
    previousBuild: previousBuild && shortBuild(previousBuild),
  };
  return <span title={buildText(member)}>{buildText(short)}</span>;
}
