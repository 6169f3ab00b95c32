import type { Condition } from "../../../api/contract/health.ts";

export const info = (code: string, text: string): Condition => ({ code, severity: "info", text });
export const warning = (code: string, text: string): Condition => ({ code, severity: "warning", text });
export const fault = (code: string, text: string): Condition => ({ code, severity: "error", text });
