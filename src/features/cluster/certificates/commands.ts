import { type CliCommand, command } from "#cli/command.ts";
import { line } from "#cli/render/words.ts";
import type { AuthorityReport } from "./contract.ts";

const pemLine = /^(?:-----[A-Z ]+-----|[A-Za-z0-9+/=]+)$/;

export const commands: CliCommand[] = [
  command(
    "certificate authority",
    "Print the certificate that makes browsers trust the web page, and S3 clients trust the gateways of `enable rgw --https`; the first run creates the cluster's certificate authority",
  )
    .option(
      "--replace",
      "create a new certificate authority for the cluster's current names and networks; every device must then install the new certificate",
    )
    .run(async ({ client, print, tell, finish }, { replace }) => {
      const { job, ...authority } = replace
        ? await client.replacePageAuthority()
        : { ...(await client.createPageAuthority()), job: undefined };
      // The text is split first, because printing removes line breaks from the daemon's strings.
      const lines = authority.certificate.split("\n").filter((one) => pemLine.test(one));
      await print(
        lines,
        (clean) => clean.map(line).join(""),
        () => authority,
      );
      tell(authority, authorityText);
      if (job !== undefined) await finish(job);
    }),
];

function authorityText({ sha256, names, networks, uncovered }: AuthorityReport): string {
  const missing = `The certificate authority does not cover ${uncovered.join(", ")}. To create one that does, run \`microceph certificate authority --replace\`.`;
  return [
    `SHA-256 fingerprint: ${sha256}`,
    `The certificate authority is valid only for ${[...names, ...networks].join(", ")}.`,
    ...(uncovered.length === 0 ? [] : [missing]),
  ]
    .map(line)
    .join("");
}
