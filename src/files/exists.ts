import { accessSync } from "node:fs";
import { access } from "node:fs/promises";
import { ifPresent, ignoreMissing } from "./if-present.ts";

/** Whether the path exists. Unlike `existsSync`, it throws if that is unknown, as after an I/O error. */
export async function exists(path: string): Promise<boolean> {
  return (await ifPresent(access(path).then(() => true))) ?? false;
}

/** Like `exists`, for a caller that cannot wait. */
export function existsNow(path: string): boolean {
  try {
    accessSync(path);
    return true;
  } catch (error) {
    return ignoreMissing(error as NodeJS.ErrnoException) ?? false;
  }
}
