import { z } from "zod";
import type { Shape } from "./shape.ts";

export const logLevel = z.object({ level: z.int().min(0).max(6) });
export type LogLevel = Shape<typeof logLevel>;
