/** What only the cards for orders, trades and several fields say, in German. */

import { acorns, money } from "../de.ts";
import type { en } from "./en.ts";

export const de: typeof en = {
  ofLimit: (held, limit) => `${held} von ${limit}`,
  orderHow: "Ernte diese Pflanzen auf diesem Boden, dann liefere.",
  newOrdersIn: (time) => `Zeit bis zu neuen Aufträgen: ${time}`,
  deliver: "Liefern",
  delivered: "Geliefert",
  toLevel: (points, level) => `Verdiene noch ${acorns(points)}, um Stufe ${level} zu erreichen.`,
  topLevel: "Du hast die höchste Stufe erreicht.",
  unlocks: (level) => `Stufe ${level} bringt`,
  orderBonus: (percent) => `Aufträge zahlen ${percent} % mehr`,
  nothingHere: "Mit denen kannst du gerade nichts tun.",
  claimSeveral: (count) => `${count} nehmen`,
  firstClaim: (left) => `Das reicht für den Anfang und lässt in diesem Gebiet Platz für ${left} weitere.`,
  thenYours: (held, limit) => `Mit den neuen hast du in diesem Gebiet ${held} von ${limit} Feldern.`,
  helpSeveral: (count, pays) => `Nachbarn auf ${count} helfen: ${acorns(pays)} bei deren Ernte`,
  plantSeveral: (count, crop, brings, time) => `${crop} auf ${count} pflanzen: ${acorns(brings)} in ${time}`,
  tendSeveral: (count) => `${count} pflegen`,
  harvestSeveral: (count, brings) => `${count} ernten: ${acorns(brings)}`,
  offerBy: (player) => `${player} bietet dir einen Tausch an.`,
  offerTo: (player) => `Du hast ${player} einen Tausch angeboten.`,
  youGive: "Du gibst",
  youGet: "Du bekommst",
  nothing: "nichts",
  accept: "Annehmen",
  decline: "Ablehnen",
  takeBack: "Zurückziehen",
  newOffer: "Ein neues Angebot",
  partner: "Mitspieler",
  get yourAcorns() {
    return `${money()} von dir`;
  },
  get theirAcorns() {
    return `${money()} für dich`;
  },
  block: "Sperren",
  blockSure: (player) =>
    `Alle Angebote von ${player} ablehnen, auch künftige? Unter „Konto“ kannst du das zurücknehmen.`,
  leaveOut: (x, y) => `${x}, ${y} weglassen`,
  sendOffer: "Anbieten",
  discard: "Verwerfen",
  insteadSure: (before, now) =>
    `Dein Angebot an ${before} ist noch nicht abgeschickt. Verwerfen und eines an ${now} anfangen?`,
  insteadYes: "Neues Angebot anfangen",
  offered: (player) => `${player} kann dein Angebot jetzt annehmen.`,
  tradeDone: (player) => `Du hast mit ${player} getauscht!`,
  declined: "Du hast abgelehnt.",
  tookBack: "Dein Angebot gilt nicht mehr.",
};
