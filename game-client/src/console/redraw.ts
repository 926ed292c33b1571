/** Draws a part of the page anew without disturbing whoever is using it. */

/** Whoever uses the keyboard stays where they are, if the focused element has an id. */
export function keepingFocus(draw: () => void): void {
  const focused = document.activeElement?.id;
  draw();
  if (focused && document.activeElement?.id !== focused)
    document.getElementById(focused)?.focus({ preventScroll: true });
}

/** Draws an update, unless a button or a link is being pressed: it would not work if it were replaced. */
export function redraw(draw: () => void): void {
  if (!document.querySelector("button:active, a:active")) keepingFocus(draw);
}
