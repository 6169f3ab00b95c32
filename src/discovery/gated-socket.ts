import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { EventEmitter } from "node:events";

export interface GatedSocketHooks {
  /** Whether to pass on a received packet. It is called before the packet is decoded. */
  readonly admit: (bytes: Buffer, from: RemoteInfo) => boolean;
  /** Called just before a packet is sent. */
  readonly sending: (bytes: Buffer) => void;
}

/**
 * A UDP socket for the multicast-dns library that filters incoming packets. The filter is needed because the library
 * decodes everything that arrives, and because a udp4 socket receives the packets of every interface. An IPv6 socket
 * also gets the option `ipv6Only`, so that it receives no IPv4 packets. The library cannot set that option itself.
 */
export function gatedSocket(family: 4 | 6, hooks: GatedSocketHooks): Socket {
  const inner =
    family === 4
      ? createSocket({ type: "udp4", reuseAddr: true })
      : createSocket({ type: "udp6", reuseAddr: true, ipv6Only: true });
  const outer = new EventEmitter();
  inner.on("message", (bytes, from) => {
    if (hooks.admit(bytes, from)) outer.emit("message", bytes, from);
  });
  inner.on("error", (error) => outer.emit("error", error));
  inner.on("listening", () => {
    // Use TTL 255 for unicast replies too, because some receivers treat a lower TTL as coming from another link (RFC
    // 6762 section 11).
    inner.setTTL(255);
    outer.emit("listening");
  });
  const methods = {
    address: inner.address.bind(inner),
    bind: (port: number, address: string, done: () => void) => {
      inner.bind(port, address, done);
    },
    send: (
      bytes: Buffer,
      offset: number,
      length: number,
      port: number,
      address: string,
      done: (error: Error | null) => void,
    ) => {
      hooks.sending(bytes);
      inner.send(bytes, offset, length, port, address, done);
    },
    close: (done: () => void) => inner.close(done),
    addMembership: inner.addMembership.bind(inner),
    dropMembership: inner.dropMembership.bind(inner),
    setMulticastInterface: inner.setMulticastInterface.bind(inner),
    setMulticastTTL: inner.setMulticastTTL.bind(inner),
    setMulticastLoopback: inner.setMulticastLoopback.bind(inner),
  };
  // The library uses only these members of a socket.
  return Object.assign(outer, methods) as unknown as Socket;
}
