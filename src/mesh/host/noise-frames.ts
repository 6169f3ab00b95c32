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
    for (const name of ["secureInbound", "secureOutbound"] as const) {
      const secure = encrypter[name].bind(encrypter);
      encrypter[name] = async (...args: Parameters<typeof secure>) => {
        const secured = await secure(...args);
        awaitWholePrefix(secured.connection);
        return secured;
      };
    }
    return encrypter;
  };
}

function awaitWholePrefix(connection: MessageStream): void {
  const decoder: unknown = Reflect.get(connection, "decoder");
  if (typeof decoder !== "object" || decoder === null) return;
  const decode: unknown = Reflect.get(decoder, "lengthDecoder");
  if (typeof decode !== "function") return;
  // Even an empty frame needs its prefix, so the decoder waits for more data.
  Reflect.set(decoder, "lengthDecoder", (data: { readonly byteLength: number }): unknown =>
    data.byteLength < prefixBytes ? 0 : decode(data),
  );
}
