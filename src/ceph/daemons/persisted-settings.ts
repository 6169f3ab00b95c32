import type { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";

/**
 * Reads the configuration that is stored next to a daemon's key; null if there is none. Throws STATE_CORRUPT.
 * @param last holds the last result by its text, for a large file whose readers do not change the result
 */
export async function readPersisted<T>(
  path: string,
  schema: z.ZodType<T>,
  last?: Map<string, T>,
): Promise<T | null> {
  const text = await readFileIfPresent(path);
  if (text === undefined) return null;
  try {
    const value = last?.get(text) ?? schema.parse(JSON.parse(text));
    last?.clear();
    last?.set(text, value);
    return value;
  } catch (error) {
    throw new MicrocephError("STATE_CORRUPT", `${path} cannot be read`, { data: { path }, cause: error });
  }
}
