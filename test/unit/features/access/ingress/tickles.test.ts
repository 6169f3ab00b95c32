import { expect, it } from "vitest";
import { parseConnections } from "../../../../../src/features/access/ingress/tickles.ts";

it("reads the connections of both address families from the output of ss", () => {
  const output = [
    "0      0      [::ffff:192.0.2.100]:2049 [::ffff:192.0.2.7]:871",
    "0      312    192.0.2.100:445   192.0.2.8:50112  ",
    "0      0      [2001:db8::100]:445 [2001:db8::9]:40000",
    "",
  ].join("\n");
  expect(parseConnections(output)).toEqual([
    { port: 445, client: "192.0.2.8", clientPort: 50112 },
    { port: 445, client: "2001:db8::9", clientPort: 40000 },
    { port: 2049, client: "192.0.2.7", clientPort: 871 },
  ]);
});
