import type { Argument, Command } from "commander";
import type { ApiClient } from "#api/client.ts";
import { pathOf } from "./command.ts";

/** Milliseconds that a person who pressed the tab key waits for names. */
const namesMs = 1_500;

type Names = (client: ApiClient) => Promise<readonly string[]>;

const members: Names = async (client) => (await client.mesh()).members.map(({ name }) => name);
const pending: Names = async (client) => (await client.mesh()).pending.map(({ name }) => name);
const osds: Names = async (client) => (await client.disks()).map(({ osd }) => `${osd}`);
const pools: Names = async (client) => (await client.pools()).map(({ pool }) => pool);
const s3Users: Names = async (client) => (await client.s3Users()).map(({ name }) => name);
const s3Buckets: Names = async (client) =>
  (await client.s3Buckets()).map(({ name, tenant }) => (tenant ? `${tenant}/${name}` : name));
const things: Names = async (client) => [
  ...(await members(client)),
  ...(await osds(client)).map((osd) => `osd.${osd}`),
];

/** Names that the daemon knows, by what help calls the argument; those of one command alone by its path, too. */
const names: Readonly<Record<string, Names>> = {
  ...{ node: members, source: members, destination: members, osd: osds },
  "mesh approve node": pending,
  "mesh deny node": pending,
  "jobs show id": async (client) => (await client.jobs()).map(({ id }) => id),
  "jobs cancel id": async (client) =>
    (await client.jobs()).flatMap(({ id, state }) => (state === "running" ? [id] : [])),
  "explain name": things,
  "history name": things,
  ...{ pool: pools, "pool remove name": pools },
  image: async (client) => (await client.images()).images.map(({ name }) => name),
  "s3 user key name": s3Users,
  "s3 user remove name": s3Users,
  "s3 bucket show name": s3Buckets,
  "s3 bucket set name": s3Buckets,
  "s3 bucket remove name": s3Buckets,
  "fs remove name": async (client) => (await client.fileSystems()).map(({ name }) => name),
  "remote remove name": async (client) => (await client.remotes()).map(({ name }) => name),
  "cluster token remove name": async (client) => (await client.tokens()).map(({ name }) => name),
};

/** What may stand in the place of the last word, which may be empty. `client` is asked only where names may. */
export async function candidates(
  program: Command,
  words: readonly string[],
  client: () => ApiClient,
): Promise<readonly string[]> {
  const current = words.at(-1) ?? "";
  const fits = (found: readonly string[]): string[] => found.filter((one) => one.startsWith(current));
  const { command, given, option } = follow(program, words.slice(0, -1));
  if (option !== undefined) return fits(await valuesOf(option, pathOf(command), client));
  if (current.startsWith("-")) {
    const options = optionsOf(command);
    return fits(options.flatMap(({ long, hidden }) => (long && !hidden ? [long] : [])));
  }
  if (command.commands.length > 0) {
    return given > 0 ? [] : fits(command.commands.map((one) => one.name()));
  }
  const place =
    command.registeredArguments[given] ?? command.registeredArguments.findLast((one) => one.variadic);
  return place === undefined ? [] : fits(await valuesOf(place, pathOf(command), client));
}

interface Valued extends Pick<Argument, "argChoices"> {
  /** Of an argument its name; of an option its long form. */
  name(): string;
  readonly flags?: string;
}

/** Choices where there are some, else names that the daemon knows; none where it does not answer. */
async function valuesOf(of: Valued, path: string, client: () => ApiClient): Promise<readonly string[]> {
  if (of.argChoices) return of.argChoices;
  const called = /[<[]([a-z-]+)/.exec(of.flags ?? "")?.[1] ?? of.name();
  const find = names[`${path} ${called}`.replace("microceph ", "")] ?? names[called];
  if (find === undefined) return [];
  try {
    const found = await find(client().within(namesMs));
    // Names come from the network, and may look like options.
    return found.filter((one) => !one.startsWith("-"));
  } catch {
    return [];
  }
}

/** The command that the words name, how many of its arguments they give, and the option whose value comes next. */
function follow(
  program: Command,
  words: readonly string[],
): { readonly command: Command; readonly given: number; readonly option?: Valued } {
  let command = program;
  let given = 0;
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at] ?? "";
    if (word.startsWith("-")) {
      const options = optionsOf(command);
      const option = options.find(({ long, short }) => word === long || word === short);
      if (!option?.required) continue;
      if (at === words.length - 1) return { command, given, option };
      at += 1;
      continue;
    }
    const next = command.commands.find((one) => one.name() === word || one.aliases().includes(word));
    if (next === undefined) given += 1;
    else command = next;
  }
  return { command, given };
}

/** Its own, and those of all commands above. */
function optionsOf(command: Command): Command["options"] {
  return [...command.options, ...(command.parent === null ? [] : optionsOf(command.parent))];
}
