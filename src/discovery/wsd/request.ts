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
const maxDepth = 16;

export type WsdRequest = { readonly messageId: string } & (
  | { readonly kind: "probe"; readonly types: readonly string[]; readonly hasScopes: boolean }
  | { readonly kind: "resolve"; readonly endpoint: string }
  | { readonly kind: "get" }
);

interface Element {
  /**
   * The qualified names of the elements from the root to this element. The names use our own prefixes (see
   * `namespaces`), and not the sender's prefixes.
   */
  readonly path: string;
  /** The namespaces that are in scope, by the sender's prefixes. */
  readonly scope: ReadonlyMap<string, string>;
  /** The element's text before its first child. */
  readonly text: string;
}

/** The reply repeats the message ID, so the ID may contain no character that means something in XML. */
const messageIdPattern = /^[\w:/.{}@%+=~-]{1,256}$/;

/** Parses the request in a SOAP envelope. Returns null for any other input. */
export function parseRequest(bytes: Uint8Array): WsdRequest | null {
  if (bytes.length > maxRequestBytes) return null;
  const elements = elementsOf(new TextDecoder().decode(bytes));
  const find = (path: string): Element | undefined =>
    elements.find((element) => element.path === `/soap:Envelope/${path}`);
  const messageId = find("soap:Header/wsa:MessageID")?.text ?? "";
  if (!messageIdPattern.test(messageId)) return null;

  const action = find("soap:Header/wsa:Action")?.text;
  if (action === `${transferNamespace}/Get`) return { kind: "get", messageId };
  if (action === `${namespaces.wsd}/Resolve`) {
    const endpoint = find("soap:Body/wsd:Resolve/wsa:EndpointReference/wsa:Address")?.text;
    return endpoint === undefined ? null : { kind: "resolve", messageId, endpoint };
  }
  if (action !== `${namespaces.wsd}/Probe` || find("soap:Body/wsd:Probe") === undefined) return null;
  const list = find("soap:Body/wsd:Probe/wsd:Types");
  const types = list?.text.match(/\S+/g)?.map((name) => qualified(name, list.scope)) ?? [];
  return {
    kind: "probe",
    messageId,
    types,
    hasScopes: Boolean(find("soap:Body/wsd:Probe/wsd:Scopes")?.text),
  };
}

/**
 * The elements of a document; none if it is not well nested. This reads only the XML that WS-Discovery needs: it
 * expands no entities, and rejects document types, comments and CDATA sections.
 */
function elementsOf(xml: string): Element[] {
  const elements: Element[] = [];
  const open: (Element & { readonly name: string })[] = [];
  for (const piece of xml.split("<").slice(1)) {
    const end = piece.indexOf(">");
    if (end < 0 || piece.startsWith("!") || open.length > maxDepth) return [];
    const tag = piece.slice(0, end);
    if (tag.startsWith("?")) continue;
    if (tag.startsWith("/")) {
      if (open.pop()?.name !== tag.slice(1).trim()) return [];
      continue;
    }
    const [name = ""] = tag.split(/[\s/]/, 1);
    const parent = open.at(-1);
    const scope = new Map(parent?.scope);
    for (const [, prefix = "", , uri = ""] of tag.matchAll(
      /\sxmlns(?::([\w.-]+))?\s*=\s*(["'])([^"']*)\2/g,
    )) {
      scope.set(prefix, uri);
    }
    const isEmpty = tag.endsWith("/");
    const path = `${parent?.path ?? ""}/${qualified(name, scope)}`;
    const element = { name, path, scope, text: isEmpty ? "" : piece.slice(end + 1).trim() };
    elements.push(element);
    if (!isEmpty) open.push(element);
  }
  return open.length === 0 ? elements : [];
}

/**
 * Replaces the sender's XML namespace prefix in a name with our prefix for the same namespace. A namespace that is not
 * in `namespaces` gets the prefix `unknown`.
 */
function qualified(name: string, scope: ReadonlyMap<string, string>): string {
  const colon = name.indexOf(":");
  const uri = scope.get(name.slice(0, Math.max(colon, 0)));
  const [prefix = "unknown"] = Object.entries(namespaces).find(([, known]) => known === uri) ?? [];
  return `${prefix}:${name.slice(colon + 1)}`;
}
