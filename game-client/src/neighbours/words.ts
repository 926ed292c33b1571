/** What the list of neighbours says. The dialogs, which are loaded later, have their texts in `dialog-words.ts`. */

import { language } from "../text/index.ts";

const en = {
  neighbours: "Neighbours",
  settlements: "Settlements",
  timelapse: "Watch this farm grow",
  searching: "Looking for settlements…",
  visit: (name: string) => `Visit ${name}`,
  writeTo: (name: string) => `Write to ${name}`,
  notFound: "This settlement can’t be found right now.",
  notLoaded: "This part of the page couldn’t be loaded. Try again, or reload the page.",
};

const de: typeof en = {
  neighbours: "Nachbarn",
  settlements: "Siedlungen",
  timelapse: "Diesen Hof wachsen sehen",
  searching: "Siedlungen werden gesucht …",
  visit: (name) => `${name} besuchen`,
  writeTo: (name) => `An ${name} schreiben`,
  notFound: "Diese Siedlung ist gerade nicht zu finden.",
  notLoaded: "Dieser Teil der Seite ließ sich nicht laden. Versuch es noch einmal, oder lade die Seite neu.",
};

export const words = language === "de" ? de : en;
