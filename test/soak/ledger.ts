import { createHash } from "node:crypto";

export const blockBytes = 4096;

/** What a version of a block holds; version 0 was never written. */
export function contentOf(key: number, version: number): Buffer {
  if (version === 0) return Buffer.alloc(0);
  const block = createHash("shake128", { outputLength: blockBytes }).update(`${key} ${version}`).digest();
  block.writeUInt32BE(version);
  return block;
}

interface Block {
  /** The version that was last acknowledged, or read. */
  current: number;
  /** Writes without an answer: each may take effect at any later time, or never. */
  readonly unanswered: Set<number>;
}

/** What one client has written, one request at a time, and so what it may read. */
export class Ledger {
  readonly #blocks = new Map<number, Block>();
  #version = 0;

  get size(): number {
    return this.#blocks.size;
  }

  /** Before a write is sent. */
  begin(key: number): { readonly content: Buffer; readonly acknowledged: () => void } {
    const block = this.#block(key);
    this.#version += 1;
    const version = this.#version;
    block.unanswered.add(version);
    const acknowledged = (): void => {
      block.unanswered.delete(version);
      block.current = version;
    };
    return { content: contentOf(key, version), acknowledged };
  }

  /** What is wrong with a block that was read; null: nothing. */
  judge(key: number, read: Buffer): string | null {
    const block = this.#block(key);
    const version = read.length === blockBytes ? read.readUInt32BE() : 0;
    if (!read.equals(contentOf(key, version)))
      return `block ${key} has ${read.length} bytes that nobody wrote there`;
    if (version !== block.current && !block.unanswered.has(version)) {
      return `block ${key} had version ${block.current} and ${version === 0 ? "is gone" : `has ${version} again`}`;
    }
    block.current = version;
    return null;
  }

  #block(key: number): Block {
    const block = this.#blocks.get(key) ?? { current: 0, unanswered: new Set() };
    this.#blocks.set(key, block);
    return block;
  }
}

/** The longest time between `from` and `to` in which none of these ascending moments lies. */
export function longestGap(moments: readonly number[], from: number, to: number): number {
  const ends = [...moments.filter((at) => at > from && at < to), to];
  return ends.reduce((longest, at, index) => Math.max(longest, at - (ends[index - 1] ?? from)), 0);
}
