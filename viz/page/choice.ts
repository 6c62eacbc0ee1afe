import type { Store } from './store.ts';

/** Creates a dropdown bound to a URL option. The first entry is the default, and entries may be added later. */
export function drawDropdown(
  { store, signal }: { readonly store: Store; readonly signal: AbortSignal },
  option: string,
  label: string,
  entriesOf: () => readonly (readonly [text: string, value: string])[],
): HTMLSelectElement {
  const choice = document.createElement('select');
  choice.setAttribute('aria-label', label);
  choice.dataset['test'] = `choice-${option}`;
  const fill = (): void => {
    const entries = entriesOf();
    const isSame = entries.every(([text], i) => text === choice.options[i]?.text);
    if (isSame && entries.length === choice.options.length) return;
    choice.replaceChildren(...entries.map(([text, value]) => new Option(text, value)));
    show();
  };
  const show = (): void => {
    const value = store.options[option];
    if (value === undefined) choice.selectedIndex = 0;
    else choice.value = value;
  };
  fill();
  choice.addEventListener('change', () => store.setOptions({ [option]: choice.value || null }));
  store.onChange((changed) => {
    if (changed.has('frames') || changed.has('options')) fill();
    if (changed.has('options')) show();
  }, signal);
  return choice;
}
