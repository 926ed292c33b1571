/** The outline of the icon for writing to others. */
export const SPEECH_BUBBLE = "M4 2h12a3 3 0 0 1 3 3v7a3 3 0 0 1-3 3H9l-5 4v-4a3 3 0 0 1-3-3V5a3 3 0 0 1 3-3z";
