import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import {
  recipients,
  renews,
  unusedDigests,
  withCertificate,
} from "#features/access/s3/gateway-certificates.ts";
import { peerId } from "#ids/ids.ts";

const [a, b] = [peerId(`12D3KooW${"a".repeat(44)}`), peerId(`12D3KooW${"b".repeat(44)}`)];

const port = 443;
const common = (certificate: string) => ({ tls: { port, certificate } });

it("a certificate that reaches the gateways one by one becomes the common one with the last", () => {
  const half = withCertificate(common("old"), [a, b], { digest: "new", to: [a], port, renewed: [] });
  expect(half).toEqual({ ...common("old"), certificates: { [a]: "new" } });
  expect(withCertificate(half, [a, b], { digest: "new", to: [b], port, renewed: [] })).toEqual(common("new"));
});

it("a host without a gateway keeps no certificate", () => {
  const before = { ...common("old"), certificates: { [b]: "left" } };
  expect(withCertificate(before, [a], { digest: "old", to: [], port, renewed: [] })).toEqual(common("old"));
});

it("without a target it is everyone's; where gateways differ, it replaces only what it renews", () => {
  const given = { digest: "new", to: recipients(common("old"), [a, b], [], []), port, renewed: [] };
  expect(withCertificate(common("old"), [a, b], given)).toEqual(common("new"));
  const before = { ...common("old"), certificates: { [b]: "own" } };
  const renewing = (...renewed: string[]) =>
    withCertificate(before, [a, b], { ...given, renewed, to: recipients(before, [a, b], [], renewed) });
  expect(renewing("old")).toEqual({ ...before, ...common("new") });
  expect(renewing("own")).toEqual({ ...before, certificates: { [b]: "new" } });
  expect(renewing("old", "own")).toEqual(common("new"));
  expect(renewing).toThrow("--target NODE");
});

it("a renewal for one gateway reaches the ingress once no other gateway shows the old one", () => {
  const given = { digest: "new", renewed: unusedDigests(common("old"), [b], ["old"]), to: [a], port };
  expect(withCertificate(common("old"), [a, b], given)).toEqual({
    ...common("old"),
    certificates: { [a]: "new" },
  });
  const before = { ...common("old"), certificates: { [b]: "own" } };
  const renewed = unusedDigests(before, [b], ["old"]);
  expect(withCertificate(before, [a, b], { ...given, renewed })).toEqual({ ...before, ...common("new") });
});

it("a running and a new gateway that are named together both get it", () => {
  const c = peerId(`12D3KooW${"c".repeat(44)}`);
  const before = { ...common("old"), certificates: { [b]: "own" } };
  const given = { digest: "new", renewed: ["own"], to: recipients(before, [a, b], [b, c], ["own"]), port };
  expect(withCertificate(before, [a, b, c], given)).toEqual({
    ...before,
    certificates: { [b]: "new", [c]: "new" },
  });
  expect(recipients(common("old"), [a, b], [b, c], [])).toEqual([a, b, c]);
  expect(recipients(common("old"), [a, b], [c], [])).toEqual([c]);
});

function certificate(names: string): string {
  const request = "req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=s3".split(" ");
  const extension = names === "" ? [] : ["-addext", `subjectAltName=${names}`];
  return execFileSync("openssl", [...request, ...extension], { encoding: "utf8", stdio: "pipe" });
}

it.each([
  ["", "", true],
  ["DNS:s3", "", true],
  ["DNS:*.s3.test", "DNS:n1.s3.test,DNS:*.s3.test", true],
  ["DNS:*.s3.test", "DNS:a.n1.s3.test", false],
  ["DNS:*.s3.test,DNS:*.test", "DNS:s3.test", false],
  ["DNS:n1.s3.test", "DNS:*.s3.test", false],
  ["DNS:n2,DNS:N1,IP:192.0.2.9", "IP:192.0.2.9,DNS:n1", true],
  ["DNS:n2,IP:192.0.2.9", "DNS:n1,IP:192.0.2.9", false],
])("a certificate for '%s' renews one for '%s': %s", (next, earlier, result) => {
  expect(renews(certificate(next), certificate(earlier))).toBe(result);
});
