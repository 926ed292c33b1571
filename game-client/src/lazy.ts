/**
 * Loads the rest of the page. The security policy allows code only from the page's own origin, so files cannot fail over. They are fetched
 * early, while that gateway is still there.
 */

import { lazy } from "./retries.ts";

export type Artwork = typeof import("./artwork.ts");

export const loadArtwork = lazy(() => import("./artwork.ts"));

export type Dialogs = typeof import("./dialogs.ts");

export const loadDialogs = lazy(() => import("./dialogs.ts"));
