/** The player search and the audit log. Only an operator who has signed in loads them. */

import { watchSearch } from "./players.ts";

export { showLog } from "./audit-log.ts";

watchSearch();
