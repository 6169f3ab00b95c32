import { globSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, relative, resolve } from "node:path";
import { describe, expect, it } from "vitest";

const source = resolve(import.meta.dirname, "../../src");

/** Which rooms a room may import, values and types; "types:" marks rooms of which only types may be. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  ids: [],
  health: ["ids"],
  errors: ["health"],
  files: [],
  process: ["errors", "files"],
  python: ["errors", "ids", "process"],
  start: [],
  version: ["process"],
  discovery: ["errors", "ids", "process"],
  mesh: ["errors", "files", "health", "ids", "process", "version"],
  state: ["errors", "files", "health", "ids", "process", "version", "types:mesh"],
  ceph: ["errors", "files", "health", "ids", "process", "python", "version"],
  control: ["ceph", "errors", "files", "health", "ids", "process", "types:state"],
  api: ["errors", "health", "ids", "process"],
  cli: ["api", "errors", "files", "health", "ids", "version"],
  node: [
    "api",
    "ceph",
    "control",
    "discovery",
    "errors",
    "files",
    "health",
    "ids",
    "mesh",
    "process",
    "state",
    "version",
  ],
  features: [
    "api",
    "ceph",
    "cli",
    "control",
    "discovery",
    "errors",
    "files",
    "health",
    "ids",
    "mesh",
    "node",
    "process",
    "python",
    "state",
    "version",
  ],
  installer: ["ceph", "errors", "files", "ids", "process", "state"],
  web: ["api", "cli", "errors", "features", "health", "ids", "version"],
};

/** The lists of all features, and the files that read them. */
const lists: Readonly<Record<string, readonly string[]>> = {
  "features/commands.ts": ["cli/program.ts"],
  "features/features.ts": ["node/daemon.ts"],
  "features/outcomes.ts": ["cli/changes.ts", "node/node-parts.ts"],
  "features/routes.ts": [
    "api/application.ts",
    "api/client.ts",
    "api/handlers.ts",
    "node/feature.ts",
    "node/member-job.ts",
    "node/served.ts",
  ],
};
/** These translate between MicroCeph's API and the contracts of our features. */
const translators = ["api/microceph-replies.ts", "api/microcluster.ts"];

/** Modules that a pure core must not touch: time, files, network and processes are handed in. */
const impure = /^node:(fs|net|dgram|http|child_process|timers|process|worker_threads)/;
const pureFolders = ["ceph/plan", "discovery/core", "health", "ids"];

interface Import {
  readonly file: string;
  readonly from: string;
  readonly typeOnly: boolean;
}

function sourceFiles(): string[] {
  return readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => join(source, name));
}

function importsOf(file: string, text: string): Import[] {
  const found = text.matchAll(/^(?:import|export)\s+(type\s+)?(?:[^"';]*?\sfrom\s+)?"([^"]+)"/gm);
  const awaited = [...text.matchAll(/await import\(["`]([.#][^"`]+)/g)].flatMap(([, path = ""]) =>
    path.includes("${")
      ? globSync(path.replace(/\$\{\w+\}/g, "*"), { cwd: dirname(file) }).map((found) => `./${found}`)
      : path,
  );
  return [
    ...[...found].map((match) => ({ file, from: match[2] ?? "", typeOnly: match[1] !== undefined })),
    ...awaited.map((from) => ({ file, from, typeOnly: false })),
  ];
}

function roomOf(file: string): string {
  return relative(source, file).split("/")[0] ?? "";
}

function resolved(entry: Import): Import & { readonly target: string } {
  return { ...entry, target: createRequire(entry.file).resolve(entry.from) };
}

function isForbidden({ file, target, typeOnly }: ReturnType<typeof resolved>): boolean {
  const room = roomOf(file);
  const other = roomOf(target);
  // The version is kept in one place, the package's own file.
  if (room === other || target === resolve(source, "../package.json")) return false;
  const may = allowed[room] ?? [];
  if (other === "features" && room !== "web") {
    const [from, to] = [relative(source, file), relative(source, target)];
    return (
      !lists[to]?.includes(from) && !(translators.includes(from) && /\/(?:contract|routes)\.ts$/.test(to))
    );
  }
  return !may.includes(other) && !(typeOnly && may.includes(`types:${other}`));
}

const imports = sourceFiles().flatMap((file) => importsOf(file, readFileSync(file, "utf8")));
const internal = imports.filter(({ from }) => /^[.#]/.test(from)).map(resolved);

const values = new Map<string, string[]>();
for (const { file, target, typeOnly } of internal) {
  if (!typeOnly) values.set(file, [...(values.get(file) ?? []), target]);
}

/** All that is loaded with a file. */
function loadedWith(file: string): string[] {
  const seen = new Set([file]);
  for (const one of seen) for (const next of values.get(one) ?? []) seen.add(next);
  return [...seen].map((one) => relative(source, one));
}

describe("the structure of src", () => {
  it("has only rooms that the table knows", () => {
    expect([...new Set(sourceFiles().map(roomOf))].filter((room) => !(room in allowed))).toEqual([]);
  });

  it("imports downwards only", () => {
    const wrong = internal.filter(isForbidden);
    expect(wrong.map(({ file, from }) => `${relative(source, file)} imports ${from}`)).toEqual([]);
  });

  it.each([
    ["#node/daemon.ts", true],
    ["../node/daemon.ts", true],
    ["#features/list.ts", true],
    ["#test/support/partial-member.ts", true],
    ["#ids/ids.ts", false],
  ])("judges the import of %s by the mesh (forbidden: %s)", (from, expected) => {
    const text = `import { name } from "${from}";`;
    expect(importsOf(join(source, "mesh/new.ts"), text).map(resolved).map(isForbidden)).toEqual([expected]);
  });

  it("uses `#` exactly for the imports that leave their top directory or feature", () => {
    const homeOf = (file: string): string => {
      const parts = relative(source, dirname(file)).split("/");
      return parts.slice(0, parts[0] === "features" ? 3 : 1).join("/");
    };
    const wrong = internal.filter(({ file, from, target }) => {
      const isAtHome = `${homeOf(target)}/`.startsWith(`${homeOf(file)}/`) || roomOf(target) === "..";
      return from.startsWith("#") === isAtHome;
    });
    expect(wrong.map(({ file, from }) => `${relative(source, file)} imports ${from}`)).toEqual([]);
  });

  it("loads of a feature what the program needs", () => {
    const of = (main: string): Set<string> =>
      new Set(
        loadedWith(join(source, main))
          .map((name) => name.split("/")[0] ?? "")
          .filter((room) => room !== ".."),
      );
    expect([...of("cli/main.ts")].sort()).toEqual([
      "api",
      "cli",
      "errors",
      "features",
      "files",
      "health",
      "ids",
      "process",
      "version",
    ]);
    expect(of("node/main.ts").has("cli")).toBe(false);
  });

  it("has no circles", () => {
    const done = new Set<string>();
    const circles: string[] = [];
    const visit = (file: string, path: readonly string[]): void => {
      if (path.includes(file)) {
        circles.push(
          [...path.slice(path.indexOf(file)), file].map((name) => relative(source, name)).join(" -> "),
        );
        return;
      }
      if (done.has(file)) return;
      for (const next of values.get(file) ?? []) visit(next, [...path, file]);
      done.add(file);
    };
    for (const file of values.keys()) visit(file, []);
    expect(circles).toEqual([]);
  });

  it("names what makes the node and the member only where they are made", () => {
    const makers: Readonly<Record<string, string>> = {
      "node/daemon.ts": "node/main.ts",
      "node/member/cluster-runtime.ts": "node/member-life.ts",
    };
    const named = internal.flatMap(({ file, target }) => {
      const maker = makers[relative(source, target)];
      return maker === undefined || maker === relative(source, file)
        ? []
        : [
            `${relative(source, file)} imports ${relative(source, target)}: NodeContext, MemberContext are for it`,
          ];
    });
    expect(named).toEqual([]);
  });

  it("has no circle of more than three files, types counted", () => {
    const targets = new Map<string, string[]>();
    for (const { file, target } of internal) targets.set(file, [...(targets.get(file) ?? []), target]);
    const reach = (from: string): Set<string> => {
      const seen = new Set<string>();
      const open = [from];
      for (let file = open.pop(); file !== undefined; file = open.pop()) {
        for (const next of targets.get(file) ?? []) {
          if (seen.has(next)) continue;
          seen.add(next);
          open.push(next);
        }
      }
      return seen;
    };
    const files = [...targets.keys()];
    const reached = new Map(files.map((file) => [file, reach(file)]));
    const large = files
      .map((file) => files.filter((other) => reached.get(file)?.has(other) && reached.get(other)?.has(file)))
      .filter((circle) => circle.length > 3)
      .map((circle) => circle.map((file) => relative(source, file)).join(", "));
    expect([...new Set(large)]).toEqual([]);
  });

  it("keeps the pure folders pure", () => {
    const wrong = imports.filter(({ file, from }) => {
      const path = relative(source, file);
      return pureFolders.some((folder) => path.startsWith(folder)) && impure.test(from);
    });
    expect(wrong.map(({ file, from }) => `${relative(source, file)} imports ${from}`)).toEqual([]);
  });
});

describe("the features", () => {
  /** From the bottom to the top. */
  const groups = ["cluster", "storage", "access", "protection", "lifecycle", "monitoring", "admin"];
  const partsOf = (file: string) => relative(join(source, "features"), file).split("/");
  const isInFeature = (file: string) => roomOf(file) === "features" && partsOf(file).length > 2;
  const featureOf = (file: string) => partsOf(file).slice(0, 2).join("/");
  const levelOf = (file: string) => groups.indexOf(partsOf(file)[0] ?? "");
  const between = internal.filter(
    ({ file, target }) => isInFeature(file) && isInFeature(target) && featureOf(file) !== featureOf(target),
  );
  const documented = new Map(
    groups.flatMap((group) =>
      [
        ...readFileSync(join(source, "features", group, "README.md"), "utf8").matchAll(
          /^\| `([\w-]+)` \|[^|]+\|([^|]*)\|$/gm,
        ),
      ].map(([, name, modules]) => [`${group}/${name}`, modules?.match(/[\w/-]+/g) ?? []]),
    ),
  );

  it("are each listed in the README of their group", () => {
    expect(new Set(sourceFiles().filter(isInFeature).map(featureOf))).toEqual(new Set(documented.keys()));
  });

  it("import only their own group and the groups below it", () => {
    const upward = between.filter(({ file, target }) => levelOf(target) > levelOf(file));
    expect(upward.map(({ file, from }) => `${relative(source, file)} imports ${from}`)).toEqual([]);
  });

  it("import exactly the modules that the READMEs list as public, apart from contracts and routes", () => {
    const imported = between
      .map(({ target }) => partsOf(target).join("/").replace(/\.ts$/, ""))
      .filter((module) => !/\/(contract|routes)$/.test(module));
    const listed = [...documented].flatMap(([feature, modules]) => modules.map((one) => `${feature}/${one}`));
    expect([...new Set(imported)].sort()).toEqual(listed.sort());
  });

  it("form no import cycle of more than three features", () => {
    const importsBy = Map.groupBy(between, ({ file }) => featureOf(file));
    const reach = (from: string): Set<string> => {
      const seen = new Set([from]);
      for (const one of seen) for (const { target } of importsBy.get(one) ?? []) seen.add(featureOf(target));
      return seen;
    };
    const cycles = [...importsBy.keys()].map((one) =>
      [...reach(one)].filter((other) => reach(other).has(one)),
    );
    expect(cycles.filter((cycle) => cycle.length > 3)).toEqual([]);
  });
});
