import type { Feature } from "../../../node/feature.ts";
import { lanNameOf, nameEntry, putNameSpec, renameEntry } from "../../cluster/host-names/spec.ts";
import { Announcer } from "./announcer.ts";
import { nameEndpoints } from "./contract.ts";
import { conflictConditions, nameReport } from "./report.ts";
import { setName } from "./set-name.ts";

/** The cluster's name on the local network, and the announcements of its services (docs/design/name.md). */
export const feature: Feature<typeof nameEndpoints> = {
  endpoints: nameEndpoints,
  entries: [nameEntry, renameEntry],
  resident: Announcer,
  conditions: ({ cluster }) => (cluster === null ? [] : conflictConditions(lanNameOf(cluster))),
  handlers: {
    lanName: (_, call) => nameReport(call),
    setLanName: async (request, call) => ({ job: await setName(request, call) }),
    disableLanName: (_, call) => {
      putNameSpec(call.cluster, { ...lanNameOf(call.cluster), enabled: false });
      return nameReport(call);
    },
    lanNameResponder: (_, { daemon }) => daemon.resident(Announcer).state,
  },
};
