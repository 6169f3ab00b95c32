import { hash } from "node:crypto";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import manifest from "../../../package.json" with { type: "json" };
import { ResolverError } from "../../debian/resolver-error.ts";
import type { Architecture } from "../architectures.ts";
import { readRequirements } from "./requirements.ts";
import { nodeVersionIn, objectionTo, requiredGlibc } from "./suitability.ts";

/** The build of Node.js that a self-contained package carries. */
export interface PackagedNode {
  readonly architecture: Architecture;
  /** The binary's path on this machine. */
  readonly path: string;
  /** The bytes that were checked. */
  readonly binary: Buffer;
  readonly version: string;
  readonly sha256: string;
  /** The oldest version of glibc on which it runs. */
  readonly glibc: string;
  /** Its licence, with the notices of the libraries in it. */
  readonly licence: string;
}

const checkout = join(import.meta.dirname, "..", "..", "..");
const oldestNode = manifest.engines.node.replace(">=", "");
/** The release whose LICENSE is in `packaging/node`. */
const licenceVersion = "26.15.1";

/** The paths in the values of `--node ARCHITECTURE=PATH`, by architecture. Throws if a value has another form. */
export function parseNodeOptions(
  values: readonly string[],
  chosen: readonly Architecture[],
): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const value of values) {
    const [, name = "", path = ""] = /^(\w+)=(.+)$/.exec(value) ?? [];
    if (!chosen.some((one) => one.name === name) || paths.has(name)) {
      const forms = chosen.map((one) => `--node ${one.name}=PATH`).join(" or ");
      throw new Error(`"--node ${value}" does not fit this build, which accepts ${forms}, once each`);
    }
    // npm runs scripts in the checkout's root, whereas the user's paths are relative to where they typed the command.
    paths.set(name, resolve(process.env.INIT_CWD ?? ".", path));
  }
  return paths;
}

/**
 * Checks the build of Node.js for a package, without running it. Throws NODE_UNSUITABLE.
 * @param named a binary, or a directory with `bin/node` (default: the Node.js that runs this script)
 */
export function chooseNode(architecture: Architecture, named: string = process.execPath): PackagedNode {
  const refuse = (objection: string): never => {
    const problem = `The package for ${architecture.name} cannot contain ${named}, because it ${objection}.`;
    throw new ResolverError("NODE_UNSUITABLE", `${problem} ${adviceFor(architecture)}`);
  };
  if (!existsSync(named)) refuse("does not exist");
  const file = statSync(named).isDirectory() ? join(named, "bin/node") : named;
  if (!existsSync(file)) refuse("has no bin/node");
  const path = realpathSync(file);
  const binary = readFileSync(path);
  const requirements =
    readRequirements(binary) ??
    refuse("is neither a dynamically linked 64-bit Linux program nor an unpacked archive of Node.js");
  const version = nodeVersionIn(binary);
  const objection = objectionTo({ ...requirements, version }, architecture, oldestNode);
  if (objection !== null || version === null) return refuse(objection ?? "");
  const facts = { sha256: hash("sha256", binary), glibc: requiredGlibc(requirements) };
  return { architecture, path, binary, version, ...facts, licence: licenceOf(path, version) };
}

function adviceFor({ name, nodeArchive, oldestSystem }: Architecture): string {
  if (nodeArchive === null)
    return `The Node.js project publishes no build for ${name}. Compile Node.js ${oldestNode} on ${oldestSystem} as docs/install.md describes, and add this option: --node ${name}=DIRECTORY`;
  const download = `node ${join(checkout, "scripts/download-node.ts")} ${name}`;
  return `To get the Node.js project's own build, run "${download}". Then repeat your command with this option: --node ${name}=${join(checkout, "dist/node", name)}`;
}

/** The project's archives have the file LICENSE beside `bin`. An installation often lacks it, and the binary has no copy. */
function licenceOf(binary: string, version: string): string {
  const beside = join(binary, "../../LICENSE");
  const own = existsSync(beside) ? readFileSync(beside, "utf8") : "";
  // In a shared prefix such as /usr/local, that file can belong to another program.
  if (own.startsWith("Node.js is licensed")) return own;
  const copy = readFileSync(join(checkout, `packaging/node/LICENSE-${licenceVersion}`), "utf8");
  if (version === licenceVersion) return copy;
  return `This build of Node.js ${version} came without its licence file. The text below is that of Node.js ${licenceVersion}, whose
list of libraries can differ. The exact text is at https://github.com/nodejs/node/blob/v${version}/LICENSE\n\n${copy}`;
}
