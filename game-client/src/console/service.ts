/** What the forms for support share. Only an operator who has signed in loads it. */

import { ApiError, Service } from "@icefarm/sdk";
import { h } from "../ui/dom.ts";
import { access } from "./sign-in.ts";

/** The API for players' accounts, with the operator's token. */
export function service(): Service {
  return new Service(access());
}

/** An input for the reason that goes into the audit log. */
export function reasonInput(): HTMLInputElement {
  return h("input", { required: true, pattern: ".*\\S.*", maxlength: "512" });
}

/** A failed request in words. */
export function explained(error: unknown): string {
  if (!(error instanceof ApiError)) return String(error);
  if (error.kind === "key-reused")
    return "An earlier attempt, with another value or reason, has arrived. See the audit log.";
  if (error.kind === "key-expired") return `${error.message}. Close this, and look at the result.`;
  return error.problem.applied === "unknown"
    ? `${error.message}. It may have been done; trying again here is safe.`
    : error.message;
}
