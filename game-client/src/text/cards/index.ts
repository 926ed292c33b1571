/** The texts of the cards that are loaded after the first picture. */

import { language } from "../index.ts";
import { de } from "./de.ts";
import { en } from "./en.ts";

export const says = language === "de" ? de : en;
