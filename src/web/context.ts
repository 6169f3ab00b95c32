import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { StatusReport } from "#features/monitoring/status/contract.ts";

export const StatusContext = createContext<StatusReport | null>(null);
export const CanChangeContext = createContext(true);

/** The last status that the shell has received. */
export function useStatus(): StatusReport {
  const status = useContext(StatusContext);
  if (status === null) throw new Error("a view was rendered outside the shell");
  return status;
}

/** False for a viewer. It only hides controls: the server enforces the role. */
export function useCanChange(): boolean {
  return useContext(CanChangeContext);
}
