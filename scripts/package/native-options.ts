import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { orExit } from "../debian/resolver-error.ts";
import { architectures } from "./architectures.ts";
import { chooseNode, type PackagedNode, parseNodeOptions } from "./node/choice.ts";

interface NativeOptions {
  readonly node: PackagedNode;
  readonly allowUntested: boolean;
}

/** Reads the options of a package that is built only for this machine's architecture. A fault ends the process. */
export function readNativeOptions(kind: "snap" | "image"): NativeOptions {
  try {
    const { values } = parseArgs({
      options: {
        node: { type: "string", multiple: true, default: [] },
        "allow-untested": { type: "boolean", default: false },
      },
    });
    const architecture = architectures.find((one) => one.platform === process.arch && !one.isExperimental);
    if (architecture === undefined) throw new Error(`The ${kind} can be built only on amd64 and arm64.`);
    const named = parseNodeOptions(values.node, [architecture]).get(architecture.name);
    return { node: orExit(() => chooseNode(architecture, named)), allowUntested: values["allow-untested"] };
  } catch (error) {
    const usage = `npm run package -- ${kind} [--node ARCHITECTURE=PATH] [--allow-untested]`;
    console.error(`Error: ${messageOf(error)} [USAGE]\nUsage: ${usage}`);
    process.exit(2);
  }
}
