/** What only the help says. It is loaded with it. */

import { language } from "../text/index.ts";

const en = {
  hints: "Hints",
  helpRule: "Tend a neighbour’s crop: it ripens sooner, and you are paid when it’s harvested.",
  ordersRule: "Three new orders come every day. They need different crops and ground.",
  needsRule: "Some crops need a building. One of yours unlocks the crop on all your fields in its area.",
  operators: "For operators",
};

const de: typeof en = {
  hints: "Tipps",
  helpRule: "Pflege, was bei deinen Nachbarn wächst: Es reift schneller, und bei der Ernte wirst du bezahlt.",
  ordersRule: "Jeden Tag kommen drei neue Aufträge. Sie brauchen verschiedene Pflanzen und Böden.",
  needsRule: "Manche Pflanzen brauchen ein Gebäude. Eines von dir genügt für alle deine Felder im Gebiet.",
  operators: "Für Betreiber",
};

export const says = language === "de" ? de : en;
