import { ChartLine } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { UsageItem, UsageRange, UsageTrend } from "#features/monitoring/trends/contract.ts";
import { call } from "../api.ts";
import { RangeSwitch } from "../charts/range-switch.tsx";
import { Sparkline, UsageChart, UsageFigures } from "../charts/usage-chart.tsx";
import { fullText, growthText } from "../charts/usage-forecast.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton } from "../kit/button.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { Shown } from "../kit/feedback.tsx";
import { Card, Details, Meter, Notice, View } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { size } from "../model/words.ts";

export function CapacityTrends(): VNode {
  const [range, setRange] = useState<UsageRange>("month");
  const answer = useAnswer(() => call("usageTrend", { range }), 5, range);
  return (
    <View
      title="Capacity"
      lead="What takes up the space, how fast your data grows, and when the space will run out."
      actions={<RangeSwitch<UsageRange> ranges={["month", "year"]} value={range} onChange={setRange} />}
    >
      <Shown answer={answer}>{(trend) => <Usage trend={trend} />}</Shown>
    </View>
  );
}

function Usage({ trend }: { readonly trend: UsageTrend }): VNode {
  const [cluster] = trend.items;
  return (
    <>
      {cluster && (
        <Card title="All data">
          <UsageFigures item={cluster} />
          <UsageChart item={cluster} times={trend.times} />
          <small>
            Sizes count each file once, without its copies. The forecast is based on the last two weeks, and
            appears after the first day.
          </small>
          {trend.items.some(({ kind }) => kind === "pool") && (
            <Details summary="Details by pool">
              <UsageTable trend={trend} kind="pool" title="Pool" />
            </Details>
          )}
        </Card>
      )}
      <KindCard trend={trend} kind="share" title="Share" />
      <KindCard trend={trend} kind="bucket" title="Bucket" />
      {trend.omitted > 0 && <p class="quiet">Only the largest are listed. There are {trend.omitted} more.</p>}
    </>
  );
}

interface KindProps {
  readonly trend: UsageTrend;
  readonly kind: UsageItem["kind"];
  readonly title: string;
}

function KindCard(props: KindProps): VNode {
  const { trend, kind, title } = props;
  if (trend.unmeasured.some((unmeasured) => unmeasured === kind)) {
    return (
      <Card title={`${title}s`}>
        <Notice tone="warning">
          The sizes of the {kind}s could not be measured. The page tries again every minute.
        </Notice>
      </Card>
    );
  }
  return (
    <Card title={`${title}s`}>
      <UsageTable {...props} />
    </Card>
  );
}

function UsageTable({ trend: { items, times, measuring }, kind, title }: KindProps): VNode {
  return (
    <Table
      label={`${title}s`}
      textOf={({ name }) => name}
      rows={items.filter((item) => item.kind === kind)}
      keyOf={({ name }) => name}
      empty={
        <p class="quiet">
          {measuring ? "Measuring…" : `Each ${kind} that you create appears here with its trend.`}
        </p>
      }
      columns={[
        { title, cell: ({ name }) => <b>{name}</b> },
        { title: "Stored", class: "number", cell: (item) => <Stored item={item} /> },
        { title: "Trend", cell: ({ history }) => <Sparkline values={history} /> },
        { title: "Growth", class: "number", cell: growthText },
        { title: "Runs full", cell: fullText },
      ]}
      actions={(item) => (
        <DialogButton label="History" name={`History of ${item.name}`} icon={ChartLine} forViewers>
          <Dialog title={`${title} ${item.name}`} wide>
            <UsageFigures item={item} />
            <UsageChart item={item} times={times} />
          </Dialog>
        </DialogButton>
      )}
    />
  );
}

function Stored({ item: { name, bytes, freeBytes, quotaBytes } }: { readonly item: UsageItem }): VNode {
  if (bytes === null) return <>Unknown</>;
  return (
    <>
      {size(bytes)} {quotaBytes !== null && <span class="quiet">of {size(quotaBytes)}</span>}
      {freeBytes !== null && <Meter label={`Space used by ${name}`} used={bytes} size={bytes + freeBytes} />}
    </>
  );
}
