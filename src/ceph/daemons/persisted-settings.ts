import type { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";

/** Reads the configuration that is stored next to a daemon's key; null if there is none. Throws STATE_CORRUPT. */
export async function readPersisted<T>(path: string, schema: z.ZodType<T>): Promise<T | null> {
  const text = await readFileIfPresent(path);
  if (text === undefined) return null;
  try {
    return schema.parse(JSON.parse(text));
  } catch (error) {
    throw new MicrocephError("STATE_CORRUPT", `${path} cannot be read`, { data: { path }, cause: error });
  }
}
