import { parseXml, type XmlDocument, XmlElement } from "@rgrove/parse-xml";

/** The XML namespaces of WS-Discovery (April 2005) and of the Devices Profile, by the prefixes that Windows uses. */
export const namespaces = {
  soap: "http://www.w3.org/2003/05/soap-envelope",
  wsa: "http://schemas.xmlsoap.org/ws/2004/08/addressing",
  wsd: "http://schemas.xmlsoap.org/ws/2005/04/discovery",
  wsx: "http://schemas.xmlsoap.org/ws/2004/09/mex",
  wsdp: "http://schemas.xmlsoap.org/ws/2006/02/devprof",
  pnpx: "http://schemas.microsoft.com/windows/pnpx/2005/10",
  pub: "http://schemas.microsoft.com/windows/pub/2005/07",
} as const;
export const transferNamespace = "http://schemas.xmlsoap.org/ws/2004/09/transfer";

/**
 * The maximum envelope size that the Devices Profile allows over UDP. An HTTP request for metadata is also far smaller
 * than this.
 */
export const maxRequestBytes = 4096;
/** A real request has about 20 tags. The limit bounds the depth and the time of the parser, which is recursive. */
const maxTags = 128;

export type WsdRequest = { readonly messageId: string } & (
  | { readonly kind: "probe"; readonly types: readonly string[]; readonly hasScopes: boolean }
  | { readonly kind: "resolve"; readonly endpoint: string }
  | { readonly kind: "get" }
);

/** The reply repeats the message ID, so the ID may contain no character that means something in XML. */
const messageIdPattern = /^[\w:/.{}@%+=~-]{1,256}$/;

/** Parses the request in a SOAP envelope. Returns null for any other input. */
export function parseRequest(bytes: Uint8Array): WsdRequest | null {
  if (bytes.length > maxRequestBytes) return null;
  const document = documentOf(new TextDecoder().decode(bytes));
  const find = (path: string): XmlElement | undefined => elementAt(document, `soap:Envelope/${path}`);
  const textAt = (path: string): string | undefined => find(path)?.text.trim();
  const messageId = textAt("soap:Header/wsa:MessageID") ?? "";
  if (!messageIdPattern.test(messageId)) return null;

  const action = textAt("soap:Header/wsa:Action");
  if (action === `${transferNamespace}/Get`) return { kind: "get", messageId };
  if (action === `${namespaces.wsd}/Resolve`) {
    const endpoint = textAt("soap:Body/wsd:Resolve/wsa:EndpointReference/wsa:Address");
    return endpoint === undefined ? null : { kind: "resolve", messageId, endpoint };
  }
  if (action !== `${namespaces.wsd}/Probe` || find("soap:Body/wsd:Probe") === undefined) return null;
  const list = find("soap:Body/wsd:Probe/wsd:Types");
  const types = list?.text.match(/\S+/g)?.map((name) => qualified(name, list)) ?? [];
  return {
    kind: "probe",
    messageId,
    types,
    hasScopes: Boolean(textAt("soap:Body/wsd:Probe/wsd:Scopes")),
  };
}

/** Null if the XML is not well formed, or has a document type, which SOAP forbids. Only a document type declares entities. */
function documentOf(xml: string): XmlDocument | null {
  if (xml.includes("<!DOCTYPE") || xml.split("<").length > maxTags) return null;
  try {
    return parseXml(xml);
  } catch {
    // Any error: a request that cannot be parsed gets no reply.
    return null;
  }
}

/** The names in the path use our own prefixes (see `namespaces`), and not the sender's prefixes. */
function elementAt(document: XmlDocument | null, path: string): XmlElement | undefined {
  let found: XmlElement | undefined;
  for (const name of path.split("/")) {
    const children = (found ?? document)?.children.filter((child) => child instanceof XmlElement);
    found = children?.find((child) => qualified(child.name, child) === name);
    if (found === undefined) break;
  }
  return found;
}

/**
 * Replaces the sender's XML namespace prefix in a name with our prefix for the same namespace. A namespace that is not
 * in `namespaces` gets the prefix `unknown`.
 */
function qualified(name: string, scope: XmlElement): string {
  const colon = name.indexOf(":");
  const uri = inherited(scope, colon < 0 ? "xmlns" : `xmlns:${name.slice(0, colon)}`);
  const [prefix = "unknown"] = Object.entries(namespaces).find(([, known]) => known === uri) ?? [];
  return `${prefix}:${name.slice(colon + 1)}`;
}

/** The attribute of the element, or of its nearest ancestor that has the attribute. */
function inherited({ attributes, parent }: XmlElement, attribute: string): string | undefined {
  return attributes[attribute] ?? (parent instanceof XmlElement ? inherited(parent, attribute) : undefined);
}
