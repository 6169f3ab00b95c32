// What the resolver says about the versions that it has chosen, and about their age.
import { compareBuilds } from "#version/build-order.ts";
import type { Archive } from "./archive.ts";
import { offersOf } from "./choice.ts";
import type { Binary, PackageList } from "./package-list.ts";
import { isTested, type TestedList } from "./tested.ts";

const placeNames = {
  mirror: "the mirror",
  cache: "the cache",
  snapshot: "Debian's snapshot service",
} as const;

const day = (date: Date): string => date.toISOString().slice(0, 10);

/** The first list that names a file. The mirror's lists come first, and the main suite is first in each place. */
function listOf({ lists }: Archive, { file }: Binary): PackageList | undefined {
  return lists.find((list) => list.byFile(file) !== undefined);
}

/**
 * The time up to which all these files have Debian's fixes: the date of the oldest list that supplies one of them. A stable
 * release is current between its point releases, so its list counts only if no other list supplies a file.
 */
export function currentAsOf(archive: Archive, files: readonly Binary[]): Date {
  const used = files.flatMap((file) => listOf(archive, file) ?? []);
  const moving = used.filter(({ validUntil, source }) => validUntil !== null || source.place !== "mirror");
  return new Date(
    Math.min(...(moving.length > 0 ? moving : used).map(({ published }) => published.getTime())),
  );
}

/** The age of the packages, and a warning for each suite that has expired on the mirror or could not be downloaded. */
export function describeAge(
  { lists }: Archive,
  { otherSuites }: TestedList,
  asOf: Date,
  now: Date,
): string[] {
  const days = Math.max(0, Math.floor((now.getTime() - asOf.getTime()) / 86_400_000));
  const expired = lists
    .filter(({ source, validUntil }) => source.place === "mirror" && validUntil !== null && validUntil < now)
    .map(({ source, published }) => `${source.suite} (${day(published)})`);
  const missing = otherSuites.filter((suite) => !lists.some(({ source }) => source.suite === suite));
  const warning = (suites: readonly string[], fault: string): string[] =>
    suites.length === 0
      ? []
      : [
          `warning: the package lists of ${suites.join(", ")} ${fault}, so security fixes might be missing. Check your Debian mirror.`,
        ];
  return [
    `the programs have Debian's fixes up to ${day(asOf)}, ${days} ${days === 1 ? "day" : "days"} ago`,
    ...warning(expired, "have expired"),
    ...warning(missing, "could not be downloaded"),
  ];
}

/** A sentence for each program of a tested series that is not simply the mirror's copy of the recorded version. */
export function describePrograms(
  archive: Archive,
  { programs }: TestedList,
  files: readonly Binary[],
): string[] {
  return programs.flatMap((program) => {
    const file = files.find(({ name }) => name === program.binary);
    const list = file && listOf(archive, file);
    if (file === undefined || list === undefined || !isTested(file.sourceVersion, program)) return [];
    const { place, suite } = list.source;
    const taken = `taking ${program.source} ${file.sourceVersion} from`;
    if (place !== "mirror")
      return `warning: ${taken} ${placeNames[place]}. It lacks all fixes since ${day(list.published)}.`;
    const newest = offersOf(archive, program, "tested")[0]?.main.sourceVersion ?? program.version;
    const better = [newest, program.version].find(
      (version) => compareBuilds(version, file.sourceVersion) > 0,
    );
    if (better !== undefined)
      return `warning: ${taken} ${suite}, because ${better} cannot be downloaded or installed. It might lack fixes.`;
    return file.sourceVersion === program.version
      ? []
      : `${taken} ${suite}, an update of the tested ${program.version}`;
  });
}

export function describeUntested(untested: ReadonlyMap<string, string>): string[] {
  const withoutModule: Readonly<Record<string, string>> = {
    samba:
      " Our Samba module does not fit it and is left out, so SMB shares are slower and lack the module's fixes.",
    "nfs-ganesha": " Our module for it is left out, so NFS clients can miss changes in large folders.",
  };
  return [...untested].map(
    ([source, text]) => `warning: using the untested ${text}.${withoutModule[source] ?? ""}`,
  );
}
