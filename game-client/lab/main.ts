/** The lab's page: loads the run that the address names, and steps through it. */

import { byId, h } from "../src/ui/dom.ts";
import { ask, askOnce, type Catalogue, type Report, type Run } from "./api.ts";
import { format, type Link, parse, withEdit } from "./link.ts";
import { describeStep, type Edit, fadeDiagram, messagesInFlight, nodeCards, tableRows } from "./panels.ts";

const element = (id: string): HTMLElement => byId(id, HTMLElement);
const control = (id: string): HTMLButtonElement => byId(id, HTMLButtonElement);
const storyMenu = byId("story", HTMLSelectElement);
const protocolMenu = byId("protocol", HTMLSelectElement);
const afterMenu = byId("after", HTMLSelectElement);
const seed = byId("seed", HTMLInputElement);
const slider = byId("position", HTMLInputElement);
const diagram = element("diagram");

/** The prefix that tells a famous mistake from a story in the first menu. */
const MISTAKE = "mistake/";

let catalogue: Catalogue | undefined;
let shown: { link: Link; run: Run; position: number } | undefined;
/** Counts loads, so that a slow answer cannot replace a newer one. */
let loads = 0;

async function load(wanted: Link, entry: "new" | "same"): Promise<void> {
  const ticket = ++loads;
  document.querySelector("main")?.setAttribute("aria-busy", "true");
  try {
    catalogue ??= fillMenus(await ask("catalogue"));
    const loaded = await fetchRun(wanted, catalogue);
    if (ticket !== loads) return;
    if (entry === "new") history.pushState(null, "", location.href);
    shown = { link: loaded.link, run: loaded.run, position: 0 };
    showRun(catalogue, loaded);
    go(Number.parseInt(wanted.step ?? "0", 10) || 0);
    element("problem").textContent = "";
  } catch (error) {
    if (ticket === loads) element("problem").textContent = error instanceof Error ? error.message : String(error);
  }
  if (ticket === loads) document.querySelector("main")?.setAttribute("aria-busy", "false");
}

interface Loaded {
  readonly link: Link;
  readonly run: Run;
  readonly table: readonly Report[];
  /** The report without edits and without a chosen start of the fault. It has the sweep. */
  readonly plain?: Report | undefined;
}

/** Also completes the link, so that it means the same on a server with other defaults. */
async function fetchRun(wanted: Link, { start }: Catalogue): Promise<Loaded> {
  if (wanted.mistake) return { link: wanted, run: await ask("mistake", format(wanted)), table: [] };
  const { story, seed } = { ...start, ...wanted };
  const table = (await askOnce("table", format({ story, seed }))).results;
  const protocol = wanted.protocol ?? table[0]?.protocol;
  const plain = await askOnce("run", format({ story, seed, protocol }));
  const link = { ...wanted, story, seed, protocol, after: wanted.after ?? plain.report?.after?.toString() };
  const run = wanted.after || wanted.edits ? await ask("run", format(link)) : plain;
  return { link, run, table, plain: plain.report };
}

function fillMenus(menus: Catalogue): Catalogue {
  const stories = (textbook: boolean): HTMLOptionElement[] =>
    menus.stories.filter((story) => story.textbook === textbook).map(({ name, title }) => new Option(title, name));
  const mistakes = menus.mistakes.map(({ name }) => new Option(name, MISTAKE + name));
  storyMenu.append(h("optgroup", { label: "Stories" }, ...stories(false)));
  storyMenu.append(h("optgroup", { label: "Textbook runs" }, ...stories(true)));
  storyMenu.append(h("optgroup", { label: "Famous mistakes" }, ...mistakes));
  for (const family of new Set(menus.protocols.map((protocol) => protocol.family))) {
    const members = menus.protocols.filter((protocol) => protocol.family === family);
    protocolMenu.append(h("optgroup", { label: family }, ...members.map(({ name }) => new Option(name))));
  }
  return menus;
}

function showRun({ stories, mistakes }: Catalogue, { link, run, table, plain }: Loaded): void {
  const sweep = plain?.sweep;
  storyMenu.value = link.mistake ? MISTAKE + link.mistake : (link.story ?? "");
  protocolMenu.value = run.report?.protocol ?? "";
  seed.value = link.seed ?? "";
  const starts = sweep?.outcomes.map((outcome, after) => new Option(`after action ${after}: ${outcome}`, `${after}`));
  afterMenu.replaceChildren(...(starts ?? []));
  afterMenu.value = link.after ?? "";
  const lesson = mistakes.find(({ name }) => name === link.mistake)?.lesson;
  element("about").textContent = lesson ?? stories.find(({ name }) => name === link.story)?.about ?? "";
  for (const part of [protocolMenu, seed, element("table")]) part.parentElement?.toggleAttribute("hidden", !run.report);
  afterMenu.parentElement?.toggleAttribute("hidden", !sweep);
  control("undo").hidden = !link.edits;
  slider.max = String(run.trace.steps.length);
  diagram.replaceChildren(new DOMParser().parseFromString(run.svg, "image/svg+xml").documentElement);
  replace("table", tableRows(table, protocolMenu.value, selectProtocol));
}

/** Replaces an element's children. The keyboard focus moves to the new control with the same id. */
function replace(id: string, children: readonly HTMLElement[]): void {
  const focused = document.activeElement?.id;
  element(id).replaceChildren(...children);
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
}

function go(wanted: number): void {
  if (!shown) return;
  const { link, run } = shown;
  const position = Math.max(0, Math.min(wanted, run.trace.steps.length));
  shown.position = position;
  history.replaceState(null, "", `?${format({ ...link, step: String(position) })}`);
  slider.value = String(position);
  element("step").textContent = describeStep(run.trace, position);
  control("share").textContent = "Copy link";
  const edit: Edit = run.report && ((action) => void load(withEdit(link, position, action), "new"));
  replace("nodes", nodeCards(run.trace, position, edit));
  replace("flight", messagesInFlight(run.trace, position, edit));
  const row = fadeDiagram(diagram, position)?.getBoundingClientRect();
  const frame = diagram.getBoundingClientRect();
  if (!row) diagram.scrollTop = 0;
  else if (row.top < frame.top || row.bottom > frame.bottom - 48)
    diagram.scrollTop += row.top - frame.top - frame.height / 2;
}

function selectProtocol(protocol: string): void {
  void load(
    { ...catalogue?.start, story: storyMenu.value, ...(seed.value && { seed: seed.value.trim() }), protocol },
    "new",
  );
}

storyMenu.addEventListener("change", () => {
  const name = storyMenu.value;
  // A story may name messages that only its own protocols send.
  const protocol = catalogue?.stories
    .find((it) => it.name === name)
    ?.protocols.find((it) => it === shown?.link.protocol);
  const kept = parse(format({ story: name, protocol, seed: shown?.link.seed }));
  void load(name.startsWith(MISTAKE) ? { mistake: name.slice(MISTAKE.length) } : kept, "new");
});
protocolMenu.addEventListener("change", () => selectProtocol(protocolMenu.value));
seed.addEventListener("change", () => selectProtocol(protocolMenu.value));
afterMenu.addEventListener("change", () => {
  void load({ ...shown?.link, after: afterMenu.value, edits: undefined, step: undefined }, "new");
});
control("undo").addEventListener("click", () => {
  void load({ ...shown?.link, edits: undefined, step: String(shown?.position) }, "new");
});
control("share").addEventListener("click", async () => {
  // Browsers offer the clipboard only to secure contexts.
  const copied = await navigator.clipboard?.writeText(location.href).then(
    () => true,
    () => false,
  );
  control("share").textContent = copied ? "Copied" : "Copy the address bar";
});

const moves: Readonly<Record<string, readonly [key: string, distance: number]>> = {
  first: ["Home", -Infinity],
  back: ["ArrowLeft", -1],
  forward: ["ArrowRight", 1],
  last: ["End", Infinity],
};
for (const [id, [key, distance]] of Object.entries(moves)) {
  const move = (): void => go((shown?.position ?? 0) + distance);
  control(id).addEventListener("click", move);
  document.addEventListener("keydown", (event) => {
    const typing = event.target instanceof HTMLInputElement || event.target instanceof HTMLSelectElement;
    if (event.key !== key || typing || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    move();
  });
}
slider.addEventListener("input", () => go(slider.valueAsNumber));
diagram.addEventListener("click", ({ target }) => {
  const row = target instanceof Element ? target.closest<SVGElement>("[data-step]") : null;
  if (row) go(Number(row.dataset["step"]));
});
window.addEventListener("popstate", () => void load(parse(location.search), "same"));

void load(parse(location.search), "same");
