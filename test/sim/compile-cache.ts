import { join } from "node:path";

/** The environment in which a child process reuses the modules that an earlier child has stripped and compiled. */
export const compileCache = {
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../../node_modules/.cache/compile"),
};
