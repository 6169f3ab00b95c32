import { globSync } from "node:fs";

/** The Python that can import Samba's library. A backport of Samba is built for an earlier Python than the tree's own. */
export function sambaPython(): string {
  const [module = ""] = globSync("/usr/lib/python3/dist-packages/samba/_glue.*.so");
  const minor = /cpython-3(\d+)/.exec(module)?.[1];
  return minor === undefined ? "python3" : `python3.${minor}`;
}
