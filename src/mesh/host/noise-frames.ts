import type { MessageStream } from "@libp2p/interface";
import { noise } from "@libp2p/noise";

const prefixBytes = 2;

/**
 * Patches Noise so that it reads its frames without an exception. Unpatched, it ends each packet by decoding a length
 * from its empty buffer, and catching the RangeError. That error's stack trace costs more than the decryption.
 */
export function noiseWithoutExceptions(): ReturnType<typeof noise> {
  const make = noise();
  return (components) => {
    const encrypter = make(components);
    const inbound = encrypter.secureInbound.bind(encrypter);
    const outbound = encrypter.secureOutbound.bind(encrypter);
    encrypter.secureInbound = async (stream, options) => patched(await inbound(stream, options));
    encrypter.secureOutbound = async (stream, options) => patched(await outbound(stream, options));
    return encrypter;
  };
}

function patched<Secured extends { readonly connection: MessageStream }>(secured: Secured): Secured {
  const decoder: unknown = Reflect.get(secured.connection, "decoder");
  if (typeof decoder !== "object" || decoder === null) return secured;
  const decode: unknown = Reflect.get(decoder, "lengthDecoder");
  if (typeof decode !== "function") return secured;
  // Even an empty frame needs its prefix, so the decoder waits for more data.
  Reflect.set(decoder, "lengthDecoder", (data: { readonly byteLength: number }): unknown =>
    data.byteLength < prefixBytes ? 0 : decode(data),
  );
  return secured;
}
