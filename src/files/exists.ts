import { access } from "node:fs/promises";
import { ifPresent } from "./if-present.ts";

/** Whether the path exists. Unlike `existsSync`, it throws if that is unknown, as after an I/O error. */
export async function exists(path: string): Promise<boolean> {
  return (await ifPresent(access(path).then(() => true))) ?? false;
}
