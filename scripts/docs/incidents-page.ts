import { cephChecks } from "#health/ceph-checks.ts";
import { codesByTopic } from "#health/codes/topics.ts";
import { sentence, type Text } from "#health/text.ts";

function markdown(wording: Text): string {
  const { text, command } = sentence(wording);
  return command === null ? text : `${text} \`${command}\`.`;
}

/** The checks for which we have our own words, except those that a topic explains. */
function cephMeanings(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(cephChecks).flatMap(([code, { problem, advice }]) =>
      problem && advice && !Object.values(codesByTopic).some((codes) => code in codes)
        ? [[code, `${markdown(problem)} ${markdown(advice)}`]]
        : [],
    ),
  );
}

function sections(meanings: Readonly<Record<string, string>>): string[] {
  return Object.entries(meanings)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([code, meaning]) => `### ${code}\n${meaning}`);
}

/** docs/reference/incidents.md: what each code of `status` and `doctor` means. */
export function incidentsPage(): string {
  return [
    "# Incidents and notices, by code",
    "<!-- Written by scripts/generate-docs.ts from src/health/codes and src/health/ceph-checks.ts. -->",
    "`microceph status` prints a code after each incident. With `--format json`, `status` and `doctor` also give the codes of symptoms and notices. Follow the advice in the message first, because it fits the state of your cluster. If a command fails, its code is in the [error reference](errors.md).",
    ...Object.entries(codesByTopic).flatMap(([topic, codes]) => [`## ${topic}`, ...sections(codes)]),
    "## Ceph's health checks",
    "A check that no other incident explains becomes an incident with Ceph's code. [Ceph's manual](https://docs.ceph.com/en/tentacle/rados/operations/health-checks/) has the codes that are not listed here.",
    ...sections(cephMeanings()),
  ]
    .join("\n\n")
    .concat("\n");
}
