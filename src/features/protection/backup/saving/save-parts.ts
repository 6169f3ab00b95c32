import { dirname, join } from "node:path";
import { z } from "zod";
import type { Json } from "#ids/json.ts";
import { type Sample, sample } from "../catalog.ts";
import type { Message } from "../restic/repository.ts";
import type { Saved, Saving } from "./make-backup.ts";

const result = z.object({ end: z.string(), is_whole: z.boolean() });

export interface SavedParts {
  readonly saved: Saved;
  /** The last directory in the snapshot. */
  readonly end: string;
  /** The helper's other messages. */
  readonly messages: readonly Message[];
}

/**
 * Stores an image or a bucket in the layout `parts`, or its next stage. restic reads only the parts that have changed.
 * @param root the directory of the parts in the snapshot
 */
export async function saveParts(
  { repository, restic, stage, onMessage }: Saving,
  task: "backup.image_parts:save_image" | "backup.bucket_parts:save_bucket",
  root: string,
  source: Readonly<Record<string, Json>>,
): Promise<SavedParts> {
  // Each mount is private, so all backups can use one directory, and their snapshots show the same path.
  const directory = join(dirname(repository.workDirectory), "parts");
  const messages: Message[] = [];
  await repository.run(
    { name: task, request: { ...source, restic: [...restic], directory, root, stage } },
    {
      onMessage: (message) => {
        if (["status", "summary"].includes(message.message_type)) onMessage(message);
        else messages.push(message);
      },
    },
  );
  const { end, is_whole } = result.parse(messagesOf(messages, "parts")[0]);
  const samples: Sample[] = sample.array().parse(messagesOf(messages, "sample"));
  return {
    saved: { path: root, layout: "parts", samples, ...(!is_whole && { stageEnd: end }) },
    end,
    messages,
  };
}

export function messagesOf(messages: readonly Message[], type: string): Message[] {
  return messages.filter(({ message_type }) => message_type === type);
}
