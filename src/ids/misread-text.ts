// Bytes that are not valid UTF-8 are decoded as the replacement character. A secret with that character is not the secret
// that its owner typed. Earlier versions stored such secrets.

/** The characters of Windows-1252 from 0x80 to 0x9f. Its other characters have their Unicode numbers. */
const windowsCharacters = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";

/** Whether a text was decoded with the wrong encoding. UTF-16 that is read as UTF-8 has control characters. */
export function isMisread(text: string): boolean {
  return /\ufffd|(?![\t\r\n])\p{Cc}/u.test(text);
}

/** Completes a sentence whose subject is the secret. */
export const misreadRule =
  "is not valid UTF-8 text; it was probably saved or typed in another encoding, such as Windows-1252 (ANSI), or UTF-16 without a byte-order mark";

/** The text as Windows-1252 saves it. */
export function windowsBytes(text: string): Uint8Array {
  return Uint8Array.from([...text.normalize("NFC")], (character) => {
    const index = windowsCharacters.indexOf(character);
    // A letter of another code page nearly always became one replacement character, as 0xff does.
    return index >= 0 ? 0x80 + index : Math.min(character.codePointAt(0) ?? 0, 0xff);
  });
}

/** The text as typed, followed by the text that its bytes in Windows-1252 yield as UTF-8, if the two differ. */
export function typedAndMisread(typed: string): string[] {
  return [...new Set([typed, new TextDecoder().decode(windowsBytes(typed))])];
}

/** The text as typed, followed by its forms with composed and with decomposed accents, which look the same. */
export function typedAndNormalised(typed: string): string[] {
  return [...new Set([typed, typed.normalize("NFC"), typed.normalize("NFD")])];
}
