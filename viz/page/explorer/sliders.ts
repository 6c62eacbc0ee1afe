/** The explorer's sliders. The URL's fragment stores their values, e.g. `#levy=20%25`. */
import type { Control } from '../../../sim/scenario/resolve-explore.ts';
import { formatPosition, type Positions } from '../../explorer/plan.ts';
import { buttonOf, element } from '../elements.ts';

/** With more sliders, a wide window shows only the explanation of the one in use. */
const MAX_EXPLAINED = 4;

export class Sliders {
  readonly root = element('aside', 'sliders');
  private readonly controls: readonly Control[];
  private readonly inputs: HTMLInputElement[] = [];
  private readonly readings: HTMLElement[] = [];
  private readonly note = element('p', 'link-note');
  private readonly about = element('p', 'about muted');
  /** Receives the index of the slider that the reader has moved, or of the first that a link moves. Otherwise −1. */
  private readonly onChange: (moved: number) => void;

  /** `hasLink` is false inside the playground, where a link would lack the edited scenario. */
  constructor(controls: readonly Control[], hasLink: boolean, onChange: (moved: number) => void) {
    this.controls = controls;
    this.onChange = onChange;
    const reset = buttonOf('action', { test: 'reset' }, 'Reset');
    const copy = buttonOf('action', { test: 'copy-link' }, 'Copy link');
    reset.addEventListener('click', () => this.moveTo(controls.map(({ baseline }) => baseline)));
    copy.addEventListener('click', () => void this.copyLink());
    copy.hidden = !hasLink;
    this.note.setAttribute('role', 'status');
    this.root.setAttribute('aria-label', 'Settings');
    this.root.classList.toggle('dense', controls.length > MAX_EXPLAINED);
    const cards = controls.map((control) => this.addSlider(control));
    this.root.append(
      element('div', 'slider-list', ...cards, element('div', 'controls', reset, copy)),
      this.about,
      this.note,
    );
    addEventListener('hashchange', () => this.readLink());
  }

  get positions(): Positions {
    return this.inputs.map((input) => input.valueAsNumber);
  }

  moveTo(positions: Positions): void {
    this.show(positions);
    this.writeLink();
  }

  /** Applies the link's settings, and names those that this scenario does not offer. */
  readLink(): void {
    const positions = this.controls.map(({ baseline }) => baseline);
    const unknown: string[] = [];
    for (const [name, value] of new URLSearchParams(location.hash.slice(1))) {
      const i = this.controls.findIndex((control) => control.name === name);
      const position = this.controls[i]?.values.map(String).indexOf(value) ?? -1;
      if (position < 0) unknown.push(`${name}=${value}`);
      else positions[i] = position;
    }
    const hasRange = new URLSearchParams(location.search).has('range-of');
    this.show(
      positions,
      hasRange ? -1 : this.controls.findIndex(({ baseline }, i) => positions[i] !== baseline),
    );
    if (unknown.length > 0)
      this.note.textContent = `The link’s ${unknown.join(', ')} was not applied, because no slider has that value.`;
  }

  private addSlider(control: Control): HTMLElement {
    const { name, label, about, values, baseline } = control;
    const id = `control-${name}`;
    const input = Object.assign(element('input', ''), { type: 'range', id, max: String(values.length - 1) });
    input.setAttribute('aria-describedby', `about-${name}`);
    input.addEventListener('input', () => this.show(this.positions, this.inputs.indexOf(input)));
    // Browsers limit how often a page may rewrite its URL, so this waits for the end of a drag.
    input.addEventListener('change', () => this.writeLink());
    const reading = element('b', '');
    this.inputs.push(input);
    this.readings.push(reading);
    const [low, usual, high] = [0, baseline, values.length - 1].map((at) => formatPosition(control, at));
    for (const type of ['focus', 'pointerenter'])
      input.addEventListener(type, () => (this.about.textContent = `${about} Baseline: ${usual}.`));
    return element(
      'div',
      'card',
      element('div', 'card-heading', Object.assign(element('label', '', label), { htmlFor: id }), reading),
      input,
      element(
        'div',
        'card-heading muted',
        ...[low, `baseline ${usual}`, high].map((one) => element('small', '', one)),
      ),
      Object.assign(element('p', 'muted', about), { id: `about-${name}` }),
    );
  }

  private show(positions: Positions, moved = -1): void {
    for (const [i, control] of this.controls.entries()) {
      const text = formatPosition(control, positions[i]);
      this.inputs[i].valueAsNumber = positions[i];
      this.inputs[i].setAttribute('aria-valuetext', text);
      this.inputs[i].classList.toggle('moved', positions[i] !== control.baseline);
      this.readings[i].textContent = text;
    }
    this.note.textContent = '';
    this.onChange(moved);
  }

  private writeLink(): void {
    const { positions } = this;
    const moved = this.controls.flatMap(({ name, values, baseline }, i) =>
      positions[i] === baseline ? [] : [[name, String(values[positions[i]])]],
    );
    history.replaceState(
      null,
      '',
      Object.assign(new URL(location.href), { hash: String(new URLSearchParams(moved)) }),
    );
  }

  private async copyLink(): Promise<void> {
    try {
      await navigator.clipboard.writeText(location.href);
      this.note.textContent =
        location.protocol === 'file:'
          ? 'Copied. On another computer, open this file and add the link’s ending, from #, to its address.'
          : 'Copied. The link opens this page with your settings.';
    } catch {
      this.note.textContent = `Copy this address: ${location.href}`;
    }
  }
}
