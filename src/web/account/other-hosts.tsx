import { ExternalLink } from "lucide";
import type { VNode } from "preact";
import { Button } from "../kit/button.tsx";
import { useViewer } from "../session.tsx";
import { continueAt } from "./handover.ts";

/** Offers the pages of the other members while this page's host does not answer. */
export function OtherHosts(): VNode | null {
  const others = useViewer().hosts.filter(({ url }) => new URL(url).origin !== location.origin);
  if (others.length === 0) return null;
  return (
    <div class="stack">
      <p>You can continue on another node without signing in again.</p>
      <div class="row">
        {others.map(({ node, url }) => (
          <Button
            key={url}
            label={`Continue on ${node}`}
            icon={ExternalLink}
            onClick={() => continueAt(url)}
          />
        ))}
      </div>
    </div>
  );
}
