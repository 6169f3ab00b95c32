import { X509Certificate } from "node:crypto";
import { describe, expect, it } from "vitest";
import { foundKind } from "#control/monitors/origin.ts";
import { requestedName } from "#features/access/lan-name/contract.ts";
import { hostNamesValue } from "#features/access/s3/host-names.ts";
import { certificateOf } from "#features/cluster/certificates/own-certificate.ts";
import { hostNamesOf } from "#features/cluster/host-names/hosts.ts";
import { domainName } from "#features/cluster/host-names/names.ts";
import { defaultLabel, lanHostName } from "#features/cluster/host-names/spec.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";

function hostName(founding: Record<string, Json>, services: Record<string, Json> = {}): string | null {
  const founder = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
  const body = { founder, name: "Home_Lab", publicNetwork: "10.0.0.0/24", ...founding };
  return lanHostName(
    partialMember({
      document: { view: () => ({ services, nodes: {} }) },
      journal: { entries: () => [{ kind: foundKind, body }], members: () => new Map() },
    }),
  );
}

describe("the cluster's name", () => {
  const chosen = { "lan-name": { enabled: true, name: "nas", domain: null } };

  it("is announced by default only if the cluster was created with this feature", () => {
    expect(hostName({ announcesName: true })).toBe("home-lab.local");
    expect(hostName({})).toBeNull();
    expect(hostName({}, chosen)).toBe("nas.local");
  });

  it("is not announced if its setting cannot be read", () => {
    expect(hostName({ announcesName: true }, { "lan-name": { enabled: "later" } })).toBeNull();
  });

  it("keeps the number from a conflict only while the same name is requested", () => {
    expect(hostName({}, { ...chosen, "lan-name.renamed": { from: "nas", to: "nas-2" } })).toBe("nas-2.local");
    expect(hostName({}, { ...chosen, "lan-name.renamed": { from: "old", to: "old-2" } })).toBe("nas.local");
  });

  it("never defaults to a member's host name", () => {
    expect(defaultLabel("microceph", ["microceph"])).toBe("microceph-cluster");
  });

  it("is accepted in any case, and with .local", () => {
    expect(requestedName.parse("NAS.local")).toBe("nas");
  });

  it.each(["", "my nas", "büro", "-nas", "a.b", ".local", "x".repeat(41)])("cannot be '%s'", (name) => {
    expect(requestedName.safeParse(name).success).toBe(false);
  });

  it.each(["nas", "nas.local", "10.0.0.1", "*.example.com", "a.example,b.example"])(
    "cannot have the domain %s",
    (name) => {
      expect(domainName.safeParse(name).success).toBe(false);
    },
  );
});

it("lists the members among the S3 host names, except one that would make the domain a bucket", () => {
  expect(hostNamesValue(["nas.home"], hostNamesOf(["N1.example.com", "home"]))).toBe(
    "nas.home,home.local,n1,n1.example.com,n1.local,localhost,set-by-microceph.invalid",
  );
});

it("replaces the page's self-signed certificate only for a required name", async () => {
  const values = new Map<string, Json>();
  const store = {
    get: (key: string) => values.get(key),
    put: (key: string, value: Json) => void values.set(key, value),
  };
  const certificate = async (all: string[], required: string[]): Promise<string> =>
    (await certificateOf(store, () => [], Date.now(), { all, required })).certificate;
  const first = await certificate(["nas.local"], []);
  expect(await certificate(["nas-2.local"], ["nas.local"])).toBe(first);
  expect(new X509Certificate(await certificate([], ["nas.example"])).checkHost("nas.example")).toBe(
    "nas.example",
  );
});
