// Chooses the version of each tested program within one archive.
import { compareBuilds } from "#version/build-order.ts";
import type { Archive, Closure } from "./archive.ts";
import type { Binary } from "./package-list.ts";
import { distance, isAllowed, isTested, type TestedProgram } from "./tested.ts";

/** One build of a program: the package that the list names, and all packages that were built with it. */
interface Offer {
  readonly main: Binary;
  readonly binaries: readonly Binary[];
}

/** Whether only tested series may be chosen, or also the series nearest to them. */
export type Scope = "tested" | "nearest";

/** The versions of a program, best first. Among equally near versions, the newest is best. */
export function offersOf(archive: Archive, program: TestedProgram, scope: Scope): Offer[] {
  const accepts = scope === "tested" ? isTested : isAllowed;
  const away = ({ main }: Offer): number => distance(main.sourceVersion, program);
  return archive.lists
    .flatMap((list) => list.versionsOf(program.binary).map((main) => ({ list, main })))
    .filter(({ main }, at, all) => all.findIndex((other) => other.main.file === main.file) === at)
    .filter(({ main }) => accepts(main.sourceVersion, program))
    .map(({ list, main }) => ({ main, binaries: list.builtWith(main) }))
    .sort((a, b) => away(a) - away(b) || compareBuilds(b.main.version, a.main.version));
}

/** Resolves packages with the best version of each program that can be installed. Returns null if a program has none. */
export function choose(
  archive: Archive,
  packages: readonly string[],
  programs: readonly TestedProgram[],
  scope: Scope,
): Closure | null {
  const candidates = programs.map((program) =>
    offersOf(archive, program, scope).filter(
      ({ binaries }) => !binaries.some((one) => archive.hasVanished(one)),
    ),
  );
  if (candidates.some((offers) => offers.length === 0)) return null;
  /** Resolves with offers for the first programs, and without the packages of the remaining programs. */
  const closureWith = (chosen: readonly Offer[]): Closure | null => {
    const undecided = candidates
      .slice(chosen.length)
      .flat()
      .flatMap(({ binaries }) => binaries);
    const names = packages.filter((name) => !undecided.some((one) => one.name === name));
    return archive.closure(
      names,
      chosen.flatMap(({ binaries }) => binaries),
    );
  };
  const best = closureWith(candidates.flatMap((offers) => offers.slice(0, 1)));
  if (best !== null) return best;

  // apt cannot install the best versions together, so the programs are chosen one at a time.
  const chosen: Offer[] = [];
  for (const offers of candidates) {
    const offer = offers.find((one) => closureWith([...chosen, one]) !== null);
    if (offer === undefined) return null;
    chosen.push(offer);
  }
  return closureWith(chosen);
}
