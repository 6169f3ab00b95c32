import { stat } from "node:fs/promises";
import { isAbsolute } from "node:path";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { runProgram } from "#process/run-program.ts";
import { runtimeOfBuild } from "#version/build-order.ts";
import { type ReleaseSummary, releaseSummary } from "./contract.ts";
import { type FileStore, hashOfFile } from "./file-store.ts";
import { originAt } from "./origins.ts";

/** Copies root's own package into the store, and describes the copy. Throws USAGE or DISK_FULL. */
export async function storeOwnPackage(
  store: FileStore,
  path: string,
  signal: AbortSignal,
): Promise<ReleaseSummary> {
  const size = await sizeOf(path);
  const sha256 = await hashOfFile(path, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    throw refusal(path, `cannot be read by microcephd: ${messageOf(error)}`);
  });
  // The fields are read from the copy, which nobody else can replace.
  const copy = await store.obtain({ type: "deb", sha256, size }, async () => [originAt(path)], signal);
  const { architecture, ...versions } = await readPackageFields(path, signal, copy);
  const { data } = releaseSummary.safeParse({ ...versions, packages: [{ architecture, size, sha256 }] });
  if (data === undefined) throw refusal(path, "is not a package of MicroCeph Mesh");
  return data;
}

/** Reads the control fields of the package at `path`, or of its copy. Throws USAGE. */
export async function readPackageFields(
  path: string,
  signal: AbortSignal,
  copy: string = path,
): Promise<Record<"build" | "ceph" | "etcd" | "architecture", string> & { readonly isRepacked: boolean }> {
  await sizeOf(copy);
  const { stdout } = await runProgram("dpkg-deb", ["--field", copy], { deadlineMs: 60_000, signal }).catch(
    (error: unknown) => {
      throw isMicrocephError(error, "PROGRAM_FAILED") ? refusal(path, "is not a Debian package") : error;
    },
  );
  const field = (name: string): string => new RegExp(`^${name}: (.+)$`, "m").exec(stdout)?.[1] ?? "";
  if (field("Package") !== "microceph-mesh") throw refusal(path, "is not a package of MicroCeph Mesh");
  return {
    build: field("Version"),
    ceph: runtimeOfBuild(field("Version"))?.ceph ?? "",
    etcd: field("Bundled-Etcd"),
    architecture: field("Architecture"),
    isRepacked: field("Repacked") !== "",
  };
}

/** Throws USAGE unless `path` is the absolute path of a regular file. */
async function sizeOf(path: string): Promise<number> {
  const file = isAbsolute(path) ? await stat(path).catch(() => null) : null;
  if (!file?.isFile()) throw refusal(path, "is not a file on this member");
  return file.size;
}

function refusal(path: string, reason: string): MicrocephError {
  return new MicrocephError("USAGE", `${path} ${reason}`, {
    hint: "Build the package with `npm run package`, copy the .deb file to /var/tmp on this member, and name that file.",
  });
}
