import type { Feature } from "#node/feature.ts";
import type { NodeContext } from "#node/node-context.ts";
import { channelsIn } from "./channels.ts";
import { alertEndpoints } from "./contract.ts";
import { checkDestination, checkNewDestination } from "./destination.ts";
import { destinationSecrets } from "./destination-secrets.ts";
import { Alerts } from "./member-alerts.ts";
import { savedChannels } from "./saved-channels.ts";

const alertsOf = (node: Pick<NodeContext, "resident">): Alerts["member"] => node.resident(Alerts).member;

/** Notifies people when an incident opens, worsens or is resolved. */
export const feature: Feature<typeof alertEndpoints> = {
  endpoints: alertEndpoints,
  secrets: [destinationSecrets],
  resident: Alerts,
  holdsData: ({ document }) => channelsIn(document.view().settings).length > 0,
  savedSettings: (saved, node) => {
    const { cluster, admin } = alertsOf(node);
    return savedChannels(saved, channelsIn(cluster.document.view().settings), admin);
  },
  conditions: (node) => node.resident(Alerts).current?.admin.conditions() ?? [],
  handlers: {
    alertChannels: (_, { daemon }) => alertsOf(daemon).admin.status(),
    addAlertChannel: ({ name, ...destination }, { daemon }) => {
      checkNewDestination(destination);
      return alertsOf(daemon).admin.add(name, destination);
    },
    removeAlertChannel: ({ name }, { daemon }) => {
      alertsOf(daemon).admin.remove(name);
      return { name };
    },
    testAlertChannels: ({ name }, { daemon }) => alertsOf(daemon).admin.test(name),
    silenceAlerts: ({ seconds }, { daemon }) => ({ silencedUntil: alertsOf(daemon).admin.silence(seconds) }),
    exchangeAlertState: (state, { daemon }) => alertsOf(daemon).dispatcher.answer(state),
    storeAlertDestination: ({ id, destination }, { daemon }) => {
      checkDestination(destination);
      alertsOf(daemon).destinations.put(id, destination);
      return {};
    },
  },
};
