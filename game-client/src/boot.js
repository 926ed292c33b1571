// Loads the page again if its script or a style sheet is missing. During an upgrade, the gateways behind one address have different files.
// The build puts this into the HTML, because a file of its own could be missing too.
{
  const ATTEMPTS = 6;
  const FIRST_PAUSE_MS = 250;
  const LONGEST_PAUSE_MS = 60_000;
  const RELOADS = "icefarm.reloads";
  let isBroken = false;

  /** Tries to reach a gateway that has the file. The browser's cache then keeps it for the next load. @param {Element} element */
  const cache = async (element) => {
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      const response = await fetch(element.getAttribute("src") ?? element.getAttribute("href") ?? "");
      await response.blob();
      if (response.ok) return;
    }
  };

  /** Counts this load, and returns how many in a row have failed before it. */
  const countLoad = () => {
    try {
      const failures = Number(sessionStorage.getItem(RELOADS));
      if (isBroken) sessionStorage.setItem(RELOADS, String(failures + 1));
      else sessionStorage.removeItem(RELOADS);
      return failures;
    } catch {
      // Without storage the pause cannot grow, so it is some seconds from the start.
      return 4;
    }
  };

  // A browser's extensions add files of their own, which have other addresses.
  const essential = 'script[src^="./assets/"], link[rel=stylesheet][href^="./assets/"]';
  addEventListener(
    "error",
    ({ target }) => {
      isBroken ||= target instanceof Element && target.matches(essential);
    },
    { capture: true },
  );

  addEventListener("load", async () => {
    const failures = countLoad();
    if (!isBroken) return;

    // One at a time, so that a balancer which takes turns sends each attempt to the next gateway.
    for (const file of document.querySelectorAll(`${essential}, link[rel=modulepreload]`))
      await cache(file).catch(() => {});
    setTimeout(() => location.reload(), Math.min(LONGEST_PAUSE_MS, FIRST_PAUSE_MS * 2 ** failures));
  });
}
