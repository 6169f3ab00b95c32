import { expect, it } from "vitest";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { assertInstalled, missingPackages } from "#node/services/service-packages.ts";
import { registeredKinds } from "../../control/registered.ts";

const members = ["n1", "n2", "n3"].map((name) => ({ name }));
/** Hosts without these packages. */
const lacking =
  (packages: Readonly<Record<string, readonly string[]>>) =>
  async ({ name }: { readonly name: string }): Promise<readonly string[]> =>
    packages[name] ?? [];

it("names hosts, packages and what to type", async () => {
  const ask = lacking({ n1: ["keepalived"], n3: ["haproxy", "keepalived", "rbd-mirror"] });
  await expect(assertInstalled(ingressKind, { members, ask })).rejects.toMatchObject({
    code: "MISSING_PROGRAM",
    message:
      "n1, n3 cannot run ingress until the required packages are installed there: apt-get install haproxy keepalived",
  });
});

it("is content with as many hosts as are wanted, wherever they are", async () => {
  const ask = lacking({ n1: ["radosgw"] });
  await assertInstalled(s3Kind, { members, ask, count: 2 });
  await assertInstalled(s3Kind, { members, ask: lacking({}), count: 9 });
  await assertInstalled(s3Kind, { members, ask: lacking({ n1: ["haproxy"] }) });
  await expect(assertInstalled(s3Kind, { members, ask, count: 3 })).rejects.toThrow(
    /^n1 cannot run rgw until/,
  );
});

it("lists what is not there, by Debian's names", () => {
  expect(
    missingPackages(
      registeredKinds.services,
      ({ name }) => name !== "radosgw" && name !== "nfs-ganesha-ceph",
    ),
  ).toEqual(["radosgw", "nfs-ganesha-ceph"]);
});
