import { HardDrive, Network, Server } from "lucide";
import type { VNode } from "preact";
import { naturally } from "#cli/render/words.ts";
import { call } from "../api.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { Icon, toneIcons } from "../kit/icon.tsx";
import { Badge, Card } from "../kit/layout.tsx";
import { linkTo } from "../router.ts";
import { isTroubled, type MapDisk, type MapNode, mapNodes } from "./map-model.ts";

/** In a larger cluster, the map is compact and starts with the nodes that have a fault. */
const mostDetailedNodes = 8;
const mostNodes = 60;

/** The nodes hang from a line that stands for the network. Every state is given in words as well as in colour. */
export function ClusterMap(): VNode {
  const links = useAnswer(() => call("linkFaults", {}), 4);
  const all = mapNodes(useStatus(), links.refusal === undefined ? links.value : undefined).sort((a, b) =>
    naturally(a.name, b.name),
  );
  const isCompact = all.length > mostDetailedNodes;
  const nodes = isCompact ? [...all.filter(isTroubled), ...all.filter((node) => !isTroubled(node))] : all;
  return (
    <Card title="Map">
      <div>
        <small class="map-network">
          <Icon of={Network} /> Your network
        </small>
        <ul class={isCompact ? "map compact" : "map"} aria-label="Nodes, disks and links">
          {nodes.slice(0, mostNodes).map((node) => (
            <NodeBox key={node.name} node={node} isCompact={isCompact} />
          ))}
        </ul>
      </div>
      {nodes.length > mostNodes && <a href={linkTo("nodes")}>Show all {nodes.length} nodes</a>}
    </Card>
  );
}

function NodeBox({ node, isCompact }: { readonly node: MapNode; readonly isCompact: boolean }): VNode {
  const { name, address, tone, text, link, disks } = node;
  const working = disks.filter((disk) => disk.tone === "ok");
  const isSummed = working.length > (isCompact ? 1 : 4);
  return (
    <li aria-label={name}>
      <div class={`map-link ${link.tone}`}>{link.text}</div>
      <div class={`map-node ${tone}`}>
        <div class="map-name">
          <Icon of={Server} />
          <div>
            <a href={linkTo("nodes")}>{name}</a>
            {!isCompact && <small>{address}</small>}
          </div>
          <Badge tone={tone}>{text}</Badge>
        </div>
        <ul aria-label={`Disks of ${name}`}>
          {disks
            .filter((disk) => !isSummed || disk.tone !== "ok")
            .map((disk) => (
              <DiskRow key={disk.osd} label={`Disk ${disk.osd}`} {...disk} />
            ))}
          {isSummed && <DiskRow label={`${working.length} disks`} tone="ok" text="Working" path="" />}
          {disks.length === 0 && <li class="quiet">No disks</li>}
        </ul>
      </div>
    </li>
  );
}

function DiskRow({ label, tone, text, path }: Omit<MapDisk, "osd"> & { readonly label: string }): VNode {
  return (
    <li>
      <a class={`map-disk ${tone}`} href={linkTo("disks")} title={path}>
        <Icon of={tone === "ok" ? HardDrive : toneIcons[tone]} />
        {label} <span>{text}</span>
      </a>
    </li>
  );
}
