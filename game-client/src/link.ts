/** Keeps the address bar and the view in step. */

import { linkTo, placeIn } from "./address.ts";
import type { WorldMap } from "./map/map.ts";

/** How far the link in the address bar lags behind the view, in milliseconds. */
const LINK_MS = 250;

let linkDue = false;

/** Puts the view into the address, soon. */
export function keepLink(map: WorldMap): void {
  if (linkDue) return;
  linkDue = true;
  setTimeout(() => {
    linkDue = false;
    const link = linkTo(map.camera);
    if (link !== location.hash) history.replaceState(null, "", link);
  }, LINK_MS);
}

/** Moves the view whenever the address names another place. */
export function followLinks(map: WorldMap): void {
  window.addEventListener("hashchange", ({ newURL }) => {
    // (The address itself may already show the previous view again.)
    const place = placeIn(new URL(newURL).hash);
    if (place) map.look(place);
  });
}
