import { withCodes } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { notAnswering, unusableVirtualIp } from "../service-effect.ts";
import { type Rule, wordingOf } from "../situation.ts";

/** Every ingress then fails its probe of the virtual IP, although no restart would help. */
export const unusableAddress: Rule = (situation, open) =>
  withCodes(open, ...unusableVirtualIp)
    .filter(({ severity }) => severity !== "info")
    .map((fault) => {
      const running = situation.mesh.members.filter(
        ({ id }) => !situation.exits.some(({ member, kind }) => member.id === id && kind === "ingress"),
      );
      return {
        id: "virtual-ip",
        code: fault.code,
        ...wordingOf(fault),
        data: situation.data(),
        services: [
          say`Clients that are connected to the virtual IP, or have saved it, lose their connection.`,
        ],
        absorbs: ["service:ingress", ...running.map(({ handle }) => `service:ingress:${handle}`)],
        explains: [
          fault,
          ...withCodes(open, notAnswering).filter(({ subject }) => subject.service === "ingress"),
        ],
      };
    });
