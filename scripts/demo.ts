// npm run demo [-- --nodes N] [-- --name LAB]: virtual hosts form a cluster, and a share survives a power cut.
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { messageOf } from "#errors/microceph-error.ts";
import { Steps } from "./demo/steps.ts";
import { runDemo } from "./demo/story.ts";
import { LabError } from "./lab/lab-error.ts";
import { LabHosts } from "./lab/lab-hosts.ts";
import { isLabName } from "./lab/lab-numbers.ts";
import { readLabRecord } from "./lab/lab-record.ts";
import { nodeFiles } from "./lab/layout.ts";
import { lastLines } from "./lab/node-daemon.ts";

interface DemoOptions {
  readonly nodes: number;
  /** Undefined: the default lab, or one of its own if that has another number of hosts. */
  readonly name: string | undefined;
}

function demoArguments(args: string[]): DemoOptions {
  let values: { nodes?: string | undefined; name?: string | undefined };
  try {
    ({ values } = parseArgs({ args, options: { nodes: { type: "string" }, name: { type: "string" } } }));
  } catch (error) {
    throw new LabError(
      "USAGE",
      `${messageOf(error).split(". ")[0]}; the demo takes --nodes N and --name LAB`,
    );
  }
  const nodes = values.nodes ?? "3";
  if (!/^[0-9]{1,2}$/.test(nodes) || Number(nodes) < 1 || Number(nodes) > 12) {
    throw new LabError("USAGE", `--nodes takes a whole number from 1 to 12, not "${nodes}"`);
  }
  if (values.name !== undefined && !isLabName(values.name)) {
    throw new LabError("USAGE", `--name takes 0 to 250, or letters, digits and "-", not "${values.name}"`);
  }
  return { nodes: Number(nodes), name: values.name };
}

/** The lab to use: nobody's running lab is changed in size. */
function chooseLab(options: DemoOptions): LabHosts {
  const chosen = new LabHosts(options.name ?? "0");
  const present = readLabRecord(chosen.dir)?.nodes.length ?? options.nodes;
  if (present === options.nodes || present === 0) return chosen;
  if (options.name !== undefined) {
    throw new LabError(
      "NODE_EXISTS",
      `the lab "${options.name}" has ${present} hosts, not ${options.nodes}; stop it (npm run -s lab -- down --name ${options.name}) or use another --name`,
    );
  }
  const own = `demo-${options.nodes}`;
  console.log(`The default lab runs ${present} hosts and stays as it is; this demo gets the lab "${own}".`);
  return new LabHosts(own);
}

async function main(): Promise<void> {
  const options = demoArguments(process.argv.slice(2));
  if (process.getuid?.() !== 0) {
    throw new LabError(
      "NEEDS_ROOT",
      "the demo makes network namespaces and mounts; run it as root or by npm run demo, which does without",
    );
  }
  const lab = chooseLab(options);
  try {
    const result = await runDemo(lab, options.nodes, new Steps(process.stdout, () => performance.now()));
    const resultFile = process.env.MICROCEPH_DEMO_RESULT;
    if (resultFile !== undefined) writeFileSync(resultFile, JSON.stringify(result));
  } catch (error) {
    explain(lab);
    throw error;
  }
}

/** The end of each daemon's log, and how to begin anew. */
function explain(lab: LabHosts): void {
  for (const { name } of readLabRecord(lab.dir)?.nodes ?? []) {
    const { log } = nodeFiles(lab.dir, name);
    console.error(`\n--- ${name}: last lines of ${log}\n${lastLines(log, 8)}`);
  }
  const named = lab.name === "0" ? "" : ` --name ${lab.name}`;
  console.error(`\nThe lab is left as it is. To start again: npm run -s lab -- down${named}`);
}

main().catch((error: unknown) => {
  const code = error instanceof LabError ? ` [${error.code}]` : "";
  console.error(`\nError: ${messageOf(error)}${code}`);
  process.exitCode = error instanceof LabError ? error.exitCode : 1;
});
