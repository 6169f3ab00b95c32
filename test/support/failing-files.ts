import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";

type Operation = "access" | "lstat" | "readdir" | "readFile" | "readlink" | "realpath" | "stat";

/** Makes one function of `node:fs/promises` fail for one path, until the result is disposed of. */
export function failFile(operation: Operation, path: string, code = "EIO"): Disposable {
  const original = promises[operation];
  const install = (implementation: unknown): void => {
    Object.assign(promises, { [operation]: implementation });
    syncBuiltinESMExports();
  };
  install(async (...args: unknown[]): Promise<unknown> => {
    if (args[0] === path) throw Object.assign(new Error(`${code}: ${operation} '${path}'`), { code, path });
    return Reflect.apply(original, promises, args);
  });
  return { [Symbol.dispose]: () => install(original) };
}
