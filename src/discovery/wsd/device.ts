import { hash, randomUUID } from "node:crypto";
import { namespaces, transferNamespace, type WsdRequest } from "./request.ts";

const deviceTypes = ["wsdp:Device", "pub:Computer"];
const everyone = "urn:schemas-xmlsoap-org:ws:2005:04:discovery";
const anonymous = `${namespaces.wsa}/role/anonymous`;

/**
 * Builds the messages with which a computer appears under "Network" in Windows (WS-Discovery, the Devices Profile and
 * MS-PBSD).
 */
export class WsdDevice {
  /**
   * The computer's UUID. All machines that announce the same `owner` and `label` derive the same UUID, so that Windows
   * sees one computer across a failover.
   */
  readonly uuid: string;
  readonly #label: string;
  readonly #origin: string;
  readonly #startedAt: number;
  #messageNumber = 0;

  /**
   * `device.label` must be a DNS label. `device.origin` is the URL origin of the HTTP server that returns the metadata.
   * `device.startedAt` is in seconds since the epoch. After a failover, `startedAt` lets clients tell the new machine's
   * messages and metadata from those of the previous machine.
   */
  constructor(device: {
    readonly owner: string;
    readonly label: string;
    readonly origin: string;
    readonly startedAt: number;
  }) {
    const hex = hash("sha256", `${device.owner} ${device.label}`);
    // A name-based UUID of version 8 (RFC 9562, appendix B.2).
    this.uuid = hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, "$1-$2-8$3-8$4-$5");
    this.#label = device.label;
    this.#origin = device.origin;
    this.#startedAt = device.startedAt;
  }

  hello(): string {
    return this.#discoveryMessage("Hello", this.#description(), null);
  }

  bye(): string {
    return this.#discoveryMessage("Bye", this.#reference(), null);
  }

  /**
   * Whether a multicast request matches this computer. The computer belongs to no WS-Discovery scope, so a probe that
   * names scopes never matches.
   */
  matches(request: WsdRequest): boolean {
    if (request.kind === "resolve") return request.endpoint.toLowerCase() === `urn:uuid:${this.uuid}`;
    return (
      request.kind === "probe" &&
      !request.hasScopes &&
      request.types.every((type) => deviceTypes.includes(type))
    );
  }

  /** The reply to a request for which `matches` returned true. */
  match({ kind, messageId }: WsdRequest): string {
    const name = kind === "probe" ? "ProbeMatch" : "ResolveMatch";
    return this.#discoveryMessage(`${name}es`, element(`wsd:${name}`, this.#description()), messageId);
  }

  metadata({ messageId }: WsdRequest): string {
    const section = (name: string, attributes: string, ...content: string[]): string =>
      `<wsx:MetadataSection Dialect="${namespaces.wsdp}/${name}"><wsdp:${name}${attributes}>` +
      `${content.join("")}</wsdp:${name}></wsx:MetadataSection>`;
    const body = element(
      "wsx:Metadata",
      section(
        "ThisDevice",
        "",
        element("wsdp:FriendlyName", this.#label),
        element("wsdp:FirmwareVersion", "1.0"),
        element("wsdp:SerialNumber", "1"),
      ),
      section(
        "ThisModel",
        "",
        element("wsdp:Manufacturer", "MicroCeph Mesh"),
        element("wsdp:ModelName", "MicroCeph Mesh"),
        element("pnpx:DeviceCategory", "Computers"),
      ),
      section(
        "Relationship",
        ` Type="${namespaces.wsdp}/host"`,
        element(
          "wsdp:Host",
          this.#reference(),
          element("wsdp:Types", "pub:Computer"),
          element("wsdp:ServiceId", `urn:uuid:${this.uuid}`),
          element("pub:Computer", `${this.#label.toUpperCase()}/Workgroup:WORKGROUP`),
        ),
      ),
    );
    return envelope(addressing(`${transferNamespace}/GetResponse`, messageId), body);
  }

  #reference(): string {
    return element("wsa:EndpointReference", element("wsa:Address", `urn:uuid:${this.uuid}`));
  }

  #description(): string {
    return [
      this.#reference(),
      element("wsd:Types", deviceTypes.join(" ")),
      element("wsd:XAddrs", `${this.#origin}/${this.uuid}`),
      element("wsd:MetadataVersion", String(this.#startedAt)),
    ].join("");
  }

  #discoveryMessage(action: string, content: string, relatesTo: string | null): string {
    this.#messageNumber++;
    const sequence = `<wsd:AppSequence InstanceId="${this.#startedAt}" MessageNumber="${this.#messageNumber}"/>`;
    const header = addressing(`${namespaces.wsd}/${action}`, relatesTo) + sequence;
    return envelope(header, element(`wsd:${action}`, content));
  }
}

function element(name: string, ...content: string[]): string {
  return `<${name}>${content.join("")}</${name}>`;
}

function addressing(action: string, relatesTo: string | null): string {
  return [
    element("wsa:To", relatesTo === null ? everyone : anonymous),
    element("wsa:Action", action),
    element("wsa:MessageID", `urn:uuid:${randomUUID()}`),
    relatesTo === null ? "" : element("wsa:RelatesTo", relatesTo),
  ].join("");
}

/** Declares only the namespaces that are used, so that a reply fits into one Ethernet frame. */
function envelope(header: string, body: string): string {
  const content = element("soap:Header", header) + element("soap:Body", body);
  const declarations = Object.entries(namespaces)
    .filter(([prefix]) => content.includes(`${prefix}:`))
    .map(([prefix, uri]) => ` xmlns:${prefix}="${uri}"`);
  return `<?xml version="1.0" encoding="utf-8"?><soap:Envelope${declarations.join("")}>${content}</soap:Envelope>`;
}
