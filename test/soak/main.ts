// npm run soak: random faults under clients that check what they wrote. Exit code 1: a violation; 2: usage.
import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import { labObstacle } from "#test/lab/support/lab-obstacle.ts";
import { faultNames } from "./faults.ts";
import { renderReport } from "./report.ts";
import { soak } from "./soak.ts";

const usage = `Usage: npm run soak -- [--minutes 10] [--calm 1] [--seed S] [--worst-case] [--logs DIR] [--faults ${faultNames.join(",")}]`;
const schema = z.object({
  minutes: z.coerce.number().min(0).default(10),
  calm: z.coerce.number().min(0).default(1),
  seed: z.coerce
    .number()
    .int()
    .min(0)
    .default(randomInt(2 ** 31)),
  faults: z.array(z.enum(faultNames)).default([...faultNames]),
  worstCase: z.boolean().default(false),
  logs: z.string().optional(),
  help: z.boolean().default(false),
});
const say = (line: string): void => void process.stdout.write(`${line}\n`);

function refuse(why: string): never {
  process.stderr.write(`${why}\n${usage}\n`);
  process.exit(2);
}

function readOptions(): z.output<typeof schema> {
  try {
    const text = { type: "string" } as const;
    const flag = { type: "boolean" } as const;
    const { values } = parseArgs({
      options: {
        minutes: text,
        calm: text,
        seed: text,
        faults: text,
        logs: text,
        "worst-case": flag,
        help: flag,
      },
    });
    return schema.parse({ ...values, worstCase: values["worst-case"], faults: values.faults?.split(",") });
  } catch (error) {
    return refuse(error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error));
  }
}

const options = readOptions();
if (options.help) say(usage);
else {
  const obstacle = isRootless() ? "block devices need root" : labObstacle();
  if (obstacle !== undefined) refuse(`The soak cannot run here: ${obstacle}.`);
  const interrupted = new AbortController();
  process.on("SIGINT", () => interrupted.abort());
  interrupted.signal.addEventListener("abort", () => say("ending after this fault"));
  say(`seed ${options.seed}, ${options.minutes} minutes; building the cluster`);
  const report = await soak({ ...options, say, signal: interrupted.signal });
  say(renderReport(report));
  process.exitCode = report.violations.length === 0 ? 0 : 1;
}
