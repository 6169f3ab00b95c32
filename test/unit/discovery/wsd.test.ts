import { describe, expect, it } from "vitest";
import { WsdDevice } from "#discovery/wsd/device.ts";
import { namespaces, parseRequest } from "#discovery/wsd/request.ts";

const identity = {
  owner: "ours",
  label: "nas",
  origin: "http://192.168.100.200:5357",
  startedAt: 1_800_000_000,
};
const device = new WsdDevice(identity);
const messageId = "urn:uuid:0a6dc791-2be6-4991-9af1-454778a1917a";

function envelope(action: string, content: string, id = messageId): string {
  return `<?xml version="1.0"?>
    <Envelope xmlns="${namespaces.soap}" xmlns:a='${namespaces.wsa}' xmlns:d="${namespaces.wsd}">
      <Header><a:Action> ${namespaces.wsd}/${action} </a:Action><a:MessageID>${id}</a:MessageID></Header>
      <Body><d:${action}>${content}</d:${action}></Body>
    </Envelope>`;
}
const types = (uri: string, name: string): string => `<d:Types xmlns:x="${uri}">x:${name}</d:Types>`;
const endpoint = (uuid: string): string =>
  `<a:EndpointReference><a:Address>urn:uuid:${uuid}</a:Address></a:EndpointReference>`;
const withoutDeclaration = (xml: string): string => xml.replace(/^<\?.*/, "");
const parse = (xml: string) => parseRequest(Buffer.from(xml));

describe("a WS-Discovery request", () => {
  it.each([
    ["a probe for devices", envelope("Probe", types(namespaces.wsdp, "Device")), true],
    ["a probe for computers", envelope("Probe", types(namespaces.pub, "Computer")), true],
    ["a probe for anything", envelope("Probe", "<d:Types/><d:Scopes />"), true],
    ["a probe with a comment", envelope("Probe", `<!-- > -->${types(namespaces.pub, "&#67;omputer")}`), true],
    ["a probe for cameras", envelope("Probe", types("urn:example:camera", "Device")), false],
    ["a probe in a scope", envelope("Probe", "<d:Scopes>ldap:///ou=sales</d:Scopes>"), false],
    ["a search for this computer", envelope("Resolve", endpoint(device.uuid.toUpperCase())), true],
    ["a search for another computer", envelope("Resolve", endpoint("0")), false],
  ])("is matched correctly: %s", (_, xml, matches) => {
    const request = parse(xml);
    expect(request && device.matches(request)).toBe(matches);
  });

  it.each([
    ["an announcement", device.hello()],
    ["markup in its ID", envelope("Probe", "", "urn:&lt;x&gt;")],
    ["a document type", `<!DOCTYPE x>${withoutDeclaration(envelope("Probe", ""))}`],
    ["too many bytes", envelope("Probe", " ".repeat(4096))],
    ["deep nesting", envelope("Probe", "<x>".repeat(100) + "</x>".repeat(100))],
    [
      "a declared entity",
      `<!DOCTYPE x [<!ENTITY id "urn:1">]>${withoutDeclaration(envelope("Probe", "", "&id;"))}`,
    ],
    ["an undeclared entity", envelope("Probe", "&other;")],
    ["mismatched tags", envelope("Probe", "<x></y>")],
  ])("is ignored: %s", (_, xml) => expect(parse(xml)).toBeNull());

  it("is ignored if it is cut off anywhere", () => {
    const xml = envelope("Probe", types(namespaces.wsdp, "Device"));
    for (let length = 0; length < xml.length; length++)
      expect(parse(xml.slice(0, length)), `${length}`).toBeNull();
  });
});

describe("the computer", () => {
  it("relates its reply to the request, in one Ethernet frame", () => {
    const reply = device.match({ kind: "probe", messageId, types: [], hasScopes: false });
    expect(reply).toContain(`<wsa:RelatesTo>${messageId}</wsa:RelatesTo>`);
    expect(reply.length).toBeLessThanOrEqual(1472);
  });

  it("has the same UUID on every member, and another one in another cluster", () => {
    expect(new WsdDevice({ ...identity, origin: "http://10.0.0.2:5357", startedAt: 1 }).uuid).toBe(
      device.uuid,
    );
    expect(new WsdDevice({ ...identity, owner: "theirs" }).uuid).not.toBe(device.uuid);
  });
});
