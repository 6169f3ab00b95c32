// A refusal names a command only as a remedy from `health/remedies.ts`. The page then shows a button instead of the
// command, and Ceph's programs get the snap's prefix.
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { parseAst } from "vitest/node";
import { errorCodes } from "#errors/codes.ts";
import { codeAdvice } from "#web/model/code-advice.ts";

const ourCommand = /\bmicroceph [a-z]|\\`microceph \$/;
const cephCommand = /(?:\\`|^[^`]*`|: )(?:ceph|rbd) [a-z]/;

/** The paths whose refusals no call of the page can cause, by reason. */
const terminalOnly = {
  "the page has no view for the feature": [
    "features/cluster/(cloned-hosts|config|networks)/",
    "features/lifecycle/(adopt|host-rollback|move-in|recovery|roles)/",
    "features/monitoring/bench/",
    "features/protection/replication/",
    "features/storage/failure-domain/",
  ],
  "the page has no view for the operation": [
    "features/access/s3/(host-names|pool-guard)",
    "features/lifecycle/members/(default-cipher|join-tokens|migration|token-join)",
    "features/storage/pools/(conversion|dependent-images|pools)",
    "mesh/",
    "node/(node-reset|member/formats|member/voting|startup)",
  ],
  "only a command runs the code": [
    "features/lifecycle/(members/sql-command|releases/other-installations|rollouts/follow)",
  ],
};

/** The page has no button for what the remedies of these codes advise, or each of their errors has its own hint. */
const codesWithCommand = `
  PERMISSION_DENIED LOGIN_NEEDED CREDENTIALS_REFUSED TOO_MANY_ATTEMPTS AMBIGUOUS_CLUSTER NO_PUBLIC_NETWORK HOST_LOCAL
  CLASS_NEEDED ZONE_NEEDED MDS_NEEDED WISH_CONFLICT NOTHING_TO_MOVE NOT_ENCRYPTED CLUSTER_NOT_CHOSEN TOKEN_REFUSED
  FILE_SYSTEM_EXPORTED NFS_CLIENTS_HIDDEN REMOTE_IN_USE REPLICATION_CONFLICT RESET_REFUSED DUPLICATE_NODE
  RECOVERY_REFUSED FILE_SYSTEM_DAMAGED CEPH_NOT_OURS CLIENT_NEEDS_MONITOR CEPH_RELEASES_DIFFER MOVE_REFUSED
  UPDATE_UNVERIFIED DAEMON_NEEDED TOO_MANY_MONITORS POOL_NEEDED SETTING_REFUSED`;

type Node = Readonly<Record<string, unknown>>;

function nodesIn(tree: unknown): Node[] {
  if (typeof tree !== "object" || tree === null) return [];
  return [...("type" in tree ? [tree as Node] : []), ...Object.values(tree).flatMap(nodesIn)];
}

function nameOf(node: unknown): string {
  return String(nodesIn(node)[0]?.name ?? "");
}

function isRefusal({ type, callee, key, id }: Node): boolean {
  if (type === "ThrowStatement") return true;
  const isValue = type === "Property" || type === "VariableDeclarator";
  return isValue
    ? /^(?:hint|refusal|refused)$/.test(nameOf(key ?? id))
    : /^(?:MicrocephError$|refus)/.test(nameOf(callee ?? id));
}

/**
 * The strings that a file throws or reports as a refusal, including those of the constants and functions that it uses
 * for them. A string is omitted if a comment `// No button: REASON` is at most four lines above it.
 */
function refusalTexts(code: string): string[] {
  const nodes = nodesIn(parseAst(code, { lang: "ts" }));
  const declared = Map.groupBy(
    nodes.filter(({ type }) => type === "VariableDeclarator" || type === "FunctionDeclaration"),
    ({ id }) => nameOf(id),
  );
  const reached = new Set(nodes.filter(isRefusal).flatMap(nodesIn));
  for (const { name } of reached) for (const node of nodesIn(declared.get(String(name)))) reached.add(node);
  return [...reached]
    .filter(({ type }) => type === "Literal" || type === "TemplateLiteral")
    .filter(
      ({ start }) => !code.slice(0, Number(start)).split("\n").slice(-5).join().includes("// No button: "),
    )
    .map(({ start, end }) => code.slice(Number(start), Number(end)));
}

const source = resolve(import.meta.dirname, "../../src");
const found = globSync("**/*.ts", {
  cwd: source,
  exclude: ["cli", "web", "health", "**/*commands.ts"],
}).flatMap((path) => {
  const code = readFileSync(join(source, path), "utf8");
  return /(?:ceph|rbd) /.test(code) ? refusalTexts(code).map((text) => ({ path, text })) : [];
});

const exceptions = Object.values(terminalOnly)
  .flat()
  .map((pattern) => new RegExp(`^${pattern}`));

it("finds a command in a message, a hint or a constant, but not in a result", () => {
  const code = `
    const help = "see \`microceph pool list\`";
    function check(name: string): string {
      if (name === "") throw new MicrocephError("USAGE", "run microceph status", { hint: help });
      return "microceph doctor";
    }`;
  const texts = refusalTexts(code).filter((text) => ourCommand.test(text));
  expect(texts).toEqual(['"run microceph status"', '"see `microceph pool list`"']);
});

it("no refusal that the page can cause has a command in a string", () => {
  expect(
    found.filter(({ path, text }) => ourCommand.test(text) && !exceptions.some((one) => one.test(path))),
  ).toEqual([]);
});

it("no refusal names a program of Ceph without the snap's prefix", () => {
  expect(found.filter(({ text }) => cephCommand.test(text))).toEqual([]);
});

it("every exception is needed", () => {
  const paths = found.filter(({ text }) => ourCommand.test(text)).map(({ path }) => path);
  expect(exceptions.filter((pattern) => !paths.some((path) => pattern.test(path)))).toEqual([]);
});

it("the page has its own advice for a code whose remedy is a command", () => {
  const lacking = Object.entries(errorCodes).flatMap(([code, { remedy }]) =>
    ourCommand.test(remedy) && codeAdvice[code] === undefined ? code : [],
  );
  expect(lacking.sort()).toEqual(codesWithCommand.trim().split(/\s+/).sort());
});
