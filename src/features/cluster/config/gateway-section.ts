import { type Condition, defineCondition } from "#health/condition.ts";
import { say, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import type { ConfigRow } from "./contract.ts";

/** MicroCeph's gateway is `client.radosgw.gateway`. Ours are `client.rgw.NODE`. */
const foreignSection = /^client\.radosgw(?:[./]|$)/;
const ownSection = /^client\.rgw(?:[./]|$)/;

const optionsIgnored = defineCondition<{ section: string; keys: readonly string[] }>({
  code: "GATEWAY_OPTIONS_IGNORED",
  severity: "info",
  problem: ({ section, keys }) =>
    say`this cluster's S3 gateways read the section client.rgw, so they ignore these options in ${section}: ${shortList(keys, 10)}`,
  advice: ({ keys: [name = "KEY"] }) =>
    say`set each option again${withCommand("setGatewayOption", { name })}`,
});

/** Notices about options that are set only under MicroCeph's name for the gateway. The values may be secret. */
export function ignoredGatewayOptions(rows: readonly Pick<ConfigRow, "key" | "section">[]): Condition[] {
  const applied = new Set(rows.flatMap(({ key, section }) => (ownSection.test(section) ? key : [])));
  const ignored = rows.filter(({ key, section }) => foreignSection.test(section) && !applied.has(key));
  return [...Map.groupBy(ignored, ({ section }) => section)].map(([section, options]) =>
    optionsIgnored.raise({ section, keys: options.map(({ key }) => key) }),
  );
}
