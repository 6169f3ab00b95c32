// Decides which of Debian's packages the lab, the demo, the Debian package and the snap contain.
import type { Archive } from "./archive.ts";
import { choose, offersOf, type Scope } from "./choice.ts";
import type { Debian } from "./debian.ts";
import type { Binary, Place } from "./package-list.ts";
import { currentAsOf, describeAge, describePrograms, describeUntested } from "./report.ts";
import { ResolverError } from "./resolver-error.ts";
import { type TestedList, untestedAmong } from "./tested.ts";

/** An older program first gets today's libraries. If they no longer fit, everything comes from the older state. */
const attempts: readonly (readonly Place[])[] = [
  ["mirror"],
  ["mirror", "cache"],
  ["cache"],
  ["mirror", "snapshot"],
  ["snapshot"],
];

export interface Request {
  readonly packages: readonly string[];
  /** Adds Debian's essential packages, as a root file system needs. */
  readonly withEssentials?: boolean;
  /** Whether the nearest series may replace a tested series that no place has. */
  readonly allowUntested: boolean;
}

interface Found {
  readonly places: readonly Place[];
  readonly archive: Archive;
  /** The downloaded files of the packages and all their dependencies. */
  readonly files: readonly Binary[];
}

export interface Resolution extends Found {
  /** A description of each program that is not of a tested series, by its source package. */
  readonly untested: ReadonlyMap<string, string>;
  /** The time up to which all files have Debian's fixes. */
  readonly currentAsOf: Date;
}

/** Chooses and downloads packages, and reports the choice. Throws a ResolverError. */
export function resolvePackages(debian: Debian, request: Request): Resolution {
  const { list, report } = debian.options;
  const { places, archive, files } = search(debian, request);
  checkHashes(files, list);
  const untested = untestedAmong(files, list);
  if (untested.size > 0 && !request.allowUntested) {
    throw new ResolverError(
      "UNTESTED_SERIES",
      `Your mirror, the cache and Debian's snapshot service cannot supply every program in a tested series. The build would contain ${[...untested.values()].join(", ")}. Update this checkout, or try again later. To build with untested programs, run the command again with the option --allow-untested, as in: npm run package -- --allow-untested`,
    );
  }
  if (untested.size === 0 && places.every((place) => place === "mirror")) debian.cacheMirror();
  const asOf = currentAsOf(archive, files);
  const lines = [
    ...describeAge(archive, list, asOf, new Date()),
    ...describePrograms(archive, list, files),
    ...describeUntested(untested),
  ];
  for (const line of lines) report(line);
  return { places, archive, files, untested, currentAsOf: asOf };
}

function search(debian: Debian, { packages, withEssentials = false }: Request): Found {
  const programs = debian.options.list.programs.filter(({ binary }) => packages.includes(binary));
  const download = (archive: Archive, scope: Scope): readonly Binary[] | null => {
    const essentials = withEssentials ? (archive.lists[0]?.essentials() ?? []) : [];
    return archive.download(() => choose(archive, [...essentials, ...packages], programs, scope));
  };
  const opened: Omit<Found, "files">[] = [];
  for (const places of attempts) {
    if (!places.every((place) => debian.isAvailable(place))) continue;
    const archive = debian.open(...places);
    const files = download(archive, "tested");
    if (files !== null) return { places, archive, files };
    opened.push({ places, archive });
  }
  const lacking = (archive: Archive): number =>
    programs.filter((program) => offersOf(archive, program, "tested").length === 0).length;
  for (const { places, archive } of opened.toSorted((a, b) => lacking(a.archive) - lacking(b.archive))) {
    const files = download(archive, "nearest");
    if (files !== null) return { places, archive, files };
  }
  throw (opened[0]?.archive ?? debian.open("mirror")).failure();
}

function checkHashes(files: readonly Binary[], { sha256: recorded }: TestedList): void {
  const changed = files.find(({ file, sha256 }) => (recorded[file] ?? sha256) !== sha256);
  if (changed === undefined) return;
  throw new ResolverError(
    "HASH_MISMATCH",
    `${changed.name} ${changed.version} differs from the tested file of that version, although Debian never changes a published file. Use another Debian mirror, and run the command again.`,
  );
}
