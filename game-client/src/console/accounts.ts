/** The searches for players and signs, the reported lines, and the audit log. Only an operator who has signed in loads them. */

import { watchSearch } from "./players.ts";
import { watchSigns } from "./signs.ts";

export { showLog } from "./audit-log.ts";
export { showPlayer } from "./players.ts";
export { showReports } from "./reports.ts";

watchSearch();
watchSigns();
