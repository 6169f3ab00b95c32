// Which versions of Debian's packages go into the runtime, and what the build reports about them.
import type { Archive, Offer, SuiteDates } from "../archive.ts";
import type { RuntimePackage } from "./inventory.ts";

/** The Debian release that has Ceph 20, by its codename and its number. */
export const runtimeSuite = "forky";
export const runtimeRelease = "14";

/**
 * The suites that can have a fix before `runtimeSuite` has it, with their apt priorities. At 500, a suite supplies every
 * package of which it has a newer version. At 100, it supplies only the programs that `chooseVersions` takes from it,
 * and packages that `runtimeSuite` lacks.
 */
export const otherSuites: Readonly<Record<string, number>> = {
  "forky-security": 500,
  "trixie-security": 500,
  "trixie-backports": 100,
  trixie: 100,
  sid: 100,
};

interface TestedProgram {
  readonly source: string;
  /** A binary package of the runtime that has the version of the source package. */
  readonly binary: string;
  /** The start of the upstream versions that we have tested. Later versions of a series bring only fixes. */
  readonly series: string;
  /** The earliest version of the series that may be bundled, if not every version is safe. */
  readonly minimum?: string;
}

/** The programs that hold data or face the network. Change a series only after `npm run verify` has passed with it. */
export const testedPrograms: readonly TestedProgram[] = [
  { source: "ceph", binary: "ceph-mon", series: "20.2" },
  // The data of an earlier 3.5 cannot be upgraded to 3.6.
  { source: "etcd", binary: "etcd-server", series: "3.5", minimum: "3.5.26" },
  { source: "samba", binary: "samba", series: "4.25" },
  { source: "nfs-ganesha", binary: "nfs-ganesha", series: "9" },
  { source: "haproxy", binary: "haproxy", series: "3.2" },
  { source: "keepalived", binary: "keepalived", series: "2.3" },
  { source: "restic", binary: "restic", series: "0.19" },
  { source: "rclone", binary: "rclone", series: "1" },
  { source: "openssh", binary: "openssh-client", series: "10" },
  { source: "openssl", binary: "openssl", series: "3" },
];

export interface VersionChoice {
  /** The downloaded files of the packages and all their dependencies. */
  readonly files: readonly string[];
  /** Sentences for the person who runs the build. */
  readonly report: readonly string[];
}

type Resolver = Pick<Archive, "offers" | "prefer" | "fetch">;

/**
 * Resolve and download `packages`. Each tested program gets the newest version of its series that any suite has and
 * that can be installed. If its series has vanished from Debian, the program gets Debian's default version.
 */
export function chooseVersions(archive: Resolver, packages: readonly string[]): VersionChoice {
  const offers = archive.offers(testedPrograms.map(({ binary }) => binary));
  const candidates = new Map(
    testedPrograms.map((program) => [
      program.source,
      candidatesOf(offers.get(program.binary) ?? [], program),
    ]),
  );
  const download = (chosen: ReadonlyMap<string, Offer>): string[] => {
    archive.prefer(new Map([...chosen].map(([source, { suite }]) => [source, suite])));
    return archive.fetch(packages);
  };
  const firstOfEach = (): Map<string, Offer> =>
    new Map([...candidates].flatMap(([source, [first]]) => (first ? [[source, first]] : [])));
  const newest = firstOfEach();
  for (;;) {
    const chosen = firstOfEach();
    const files = attempt(() => download(chosen));
    if (files === null) break;
    const vanished = replacedIn(files, chosen);
    if (vanished.length === 0) return { files, report: describeChoice(chosen, newest) };
    for (const source of vanished) candidates.get(source)?.shift();
  }

  // apt cannot install these versions together, so the programs are chosen one at a time.
  const chosen = new Map<string, Offer>();
  for (const [source, list] of candidates) {
    const offer = list.find((one) => {
      const trial = new Map(chosen).set(source, one);
      return attempt(() => replacedIn(download(trial), trial))?.length === 0;
    });
    if (offer !== undefined) chosen.set(source, offer);
  }
  return { files: download(chosen), report: describeChoice(chosen, newest) };
}

/** The source packages whose chosen version is not among the downloaded files. */
function replacedIn(files: readonly string[], chosen: ReadonlyMap<string, Offer>): string[] {
  const names = files.map((file) => decodeURIComponent(file));
  return testedPrograms.flatMap(({ source, binary }) => {
    const version = chosen.get(source)?.version;
    return version === undefined || names.some((name) => name.startsWith(`${binary}_${version}_`))
      ? []
      : [source];
  });
}

/** The offers of a series, newest first. A version that `runtimeSuite` has is taken from there. */
function candidatesOf(offers: readonly Offer[], program: TestedProgram): Offer[] {
  const inSeries = offers.filter(({ version }) => isTested(version, program));
  return [...Map.groupBy(inSeries, ({ version }) => version).values()].flatMap(
    (same) => same.find(({ suite }) => suite === runtimeSuite) ?? same.slice(0, 1),
  );
}

function isTested(debianVersion: string, { series, minimum = "" }: TestedProgram): boolean {
  const upstream = debianVersion.replace(/^\d+:/, "");
  const isInSeries = upstream.startsWith(series) && !/\d/.test(upstream.charAt(series.length));
  return isInSeries && upstream.localeCompare(minimum, "en", { numeric: true }) >= 0;
}

/** Returns null if apt fails. apt has printed the cause by then. */
function attempt(download: () => string[]): string[] | null {
  try {
    return download();
  } catch {
    return null;
  }
}

function describeChoice(chosen: ReadonlyMap<string, Offer>, newest: ReadonlyMap<string, Offer>): string[] {
  return [...newest].flatMap(([source, offer]) => {
    const named = `${source} ${offer.version}`;
    if (chosen.get(source) !== offer) {
      return `warning: ${named} from ${offer.suite} could not be installed or downloaded, so the runtime might lack its fixes. Build again later.`;
    }
    return offer.suite === runtimeSuite ? [] : `taking ${named} from ${offer.suite}`;
  });
}

/** A warning for each program whose version is not in its tested series. */
export function untestedVersions(packages: readonly RuntimePackage[]): string[] {
  return testedPrograms.flatMap((program) => {
    const { source, series, minimum } = program;
    const version = packages.find((one) => one.source === source)?.sourceVersion;
    return version === undefined || isTested(version, program)
      ? []
      : `warning: the runtime contains ${source} ${version}, but only ${source} ${series}${minimum ? ` from ${minimum} on` : ""} has been tested. Run \`npm run verify\` before you rely on this package.`;
  });
}

/** The age of the runtime's own suite, and a warning for each suite that has expired or could not be downloaded. */
export function archiveAge(dates: readonly SuiteDates[], now: Date): string[] {
  const day = (date: Date): string => date.toISOString().slice(0, 10);
  const age = ({ published }: SuiteDates): string => {
    const days = Math.max(0, Math.floor((now.getTime() - published.getTime()) / 86_400_000));
    return `${day(published)}, ${days} ${days === 1 ? "day" : "days"} ago`;
  };
  const own = dates.filter(({ suite }) => suite === runtimeSuite);
  const expired = dates.filter(({ validUntil }) => validUntil !== null && validUntil < now);
  const missing = Object.keys(otherSuites).filter((name) => !dates.some(({ suite }) => suite === name));
  const consequence = "so the runtime might lack security fixes. Check your Debian mirror, and build again.";
  const expiredList = expired.map(({ suite, published }) => `${suite} (${day(published)})`).join(", ");
  return [
    ...own.map((one) => `the package lists of Debian ${runtimeSuite} were published on ${age(one)}`),
    ...(expired.length > 0
      ? [`warning: the package lists of ${expiredList} have expired, ${consequence}`]
      : []),
    ...(missing.length > 0
      ? [`warning: the package lists of ${missing.join(", ")} could not be downloaded, ${consequence}`]
      : []),
  ];
}
