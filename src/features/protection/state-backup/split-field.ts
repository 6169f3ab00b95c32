const [quote, backslash, openBrace, closeBrace, comma] = Buffer.from('"\\{},');

export interface Piece {
  /** True if the bytes belong to the field's value, without its quotation marks. */
  readonly isValue: boolean;
  readonly bytes: Buffer;
}

/**
 * Separates the value of one top-level field from a stream of JSON, because the value may be too long for a string. The
 * other pieces form the same JSON with an empty string in that field. The JSON must be written as by `JSON.stringify`,
 * and the value must be a string without escapes.
 */
export async function* splitField(
  json: AsyncIterable<Buffer> | Iterable<Buffer>,
  name: string,
): AsyncGenerator<Piece> {
  const scanner = new FieldScanner(name);
  let isValue = false;
  for await (let chunk of json) {
    while (chunk.length > 0) {
      const end: number = isValue ? chunk.indexOf('"') : scanner.startOfValue(chunk);
      yield { isValue, bytes: end < 0 ? chunk : chunk.subarray(0, end) };
      if (end < 0) break;
      chunk = chunk.subarray(end);
      isValue = !isValue;
    }
  }
}

class FieldScanner {
  readonly #opening: string;
  /** The top-level text since the last comma, as far as it can match `#opening`. */
  #field = "";
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(name: string) {
    this.#opening = `"${name}":"`;
  }

  /** Consumes bytes up to the start of the value, and returns that offset; -1 if the value does not start here. */
  startOfValue(chunk: Buffer): number {
    for (let offset = 0; offset < chunk.length; offset += 1) {
      const byte = chunk.readUInt8(offset);
      if (this.#depth === 1 && this.#field.length <= this.#opening.length)
        this.#field += String.fromCharCode(byte);
      this.#advance(byte);
      if (this.#field === this.#opening) return offset + 1;
    }
    return -1;
  }

  #advance(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (byte === quote) this.#isInString = !this.#isInString;
    else if (this.#isInString) this.#isEscaped = byte === backslash;
    else if (byte === openBrace) this.#depth += 1;
    else if (byte === closeBrace) this.#depth -= 1;
    else if (byte === comma) this.#field = "";
  }
}
