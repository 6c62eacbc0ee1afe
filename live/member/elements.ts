/** The page's building blocks. Strings always become text, never markup. */
import { describeError } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

export type Child = Node | string | false;
/** An action's result is shown below its button. */
type Result = Child | void;
/** Shows an action's progress until it has a result. */
export type Show = (progress: HTMLElement) => void;

const PAGE_ITEMS = 20;

export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]>,
  ...children: Child[]
): HTMLElementTagNameMap[Tag] {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children.filter((child) => child !== false));
  return created;
}

export function paragraph(text: string, className = ''): HTMLElement {
  return element('p', { className }, text);
}

export function note(text: string): HTMLElement {
  return paragraph(text, 'note');
}

export function problem(error: unknown): HTMLElement {
  return element('p', { className: 'problem', role: 'alert' }, describeError(error));
}

export function stack(...children: Child[]): HTMLElement {
  return element('div', { className: 'stack' }, ...children);
}

export function screen(title: string, ...children: Child[]): HTMLElement {
  return stack(element('h1', { tabIndex: -1 }, title), ...children);
}

export function card(title: string, ...children: Child[]): HTMLElement {
  return element('section', { className: 'card' }, element('h2', {}, title), ...children);
}

export function row(label: string, value: string, className = ''): HTMLElement {
  return element(
    'p',
    { className: `row ${className}` },
    element('span', {}, label),
    element('span', {}, value),
  );
}

export function list(items: readonly string[]): Child {
  return items.length > 0 && element('ul', {}, ...items.map((item) => element('li', {}, item)));
}

/** Shows the first items of a list, and a button that adds more. */
export function paged<T>(items: readonly T[], showItem: (item: T) => HTMLElement): HTMLElement {
  let count = 0;
  const extend = (): HTMLElement[] => {
    const added = items.slice(count, (count += PAGE_ITEMS)).map(showItem);
    more.before(...added);
    if (count >= items.length) more.remove();
    return added;
  };
  const more = button('Show more', () => Object.assign(extend()[0], { tabIndex: -1 }).focus());
  const box = stack(more);
  extend();
  return box;
}

export function field(label: string, control: HTMLElement): HTMLElement {
  control.id = crypto.randomUUID();
  return element('div', {}, element('label', { htmlFor: control.id }, label), control);
}

export function select(
  options: readonly (readonly [value: string | number, label: string])[],
): HTMLSelectElement {
  return element('select', {}, ...options.map(([value, label]) => new Option(label, String(value))));
}

export function selectDays(): HTMLSelectElement {
  return Object.assign(select([1, 7, 30, 90, 365].map((days) => [days, counted(days, 'day')])), {
    value: '30',
  });
}

/** Creates a collapsed section, whose contents are loaded each time that it opens. */
export function fold(title: string, load: Parameters<typeof loaded>[0]): HTMLElement {
  const summary = element('summary', {}, title);
  const details = element('details', {}, summary);
  details.ontoggle = () => (details.open ? details.append(loaded(load)) : summary.nextSibling?.remove());
  return details;
}

/** Shows a placeholder, and then the result of `load` or its error. `reload` repeats the call. */
export function loaded(
  load: (reload: () => void) => Child | Promise<Child>,
): HTMLElement & { reload(): void } {
  const box = stack();
  let latest = 0;
  const reload = (): void => {
    const turn = ++latest;
    box.replaceChildren(note('Loading…'));
    void Promise.resolve(reload)
      .then(load)
      .catch((error: unknown) => stack(problem(error), action('Try again', reload)))
      .then((child) => turn === latest && box.replaceChildren(child || ''));
  };
  reload();
  return Object.assign(box, { reload });
}

export function button(label: string, onclick: () => void): HTMLButtonElement {
  return element('button', { type: 'button', onclick }, label);
}

/** Creates a form with one button. It runs `act` once at a time, and shows the result or the error. */
export function action(
  label: string,
  act: (show: Show) => Result | Promise<Result>,
  className = '',
  ...fields: Child[]
): HTMLFormElement {
  const submit = element('button', { className }, label);
  const outcome = Object.assign(stack(), { ariaLive: 'polite' });
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    // `disabled` would drop the keyboard focus.
    if (submit.ariaDisabled === 'true') return;
    // Earlier results, such as “is stored”, may no longer be true after this action.
    for (const old of document.querySelectorAll('button:not([aria-disabled]) + [aria-live]'))
      if (old.querySelector('progress') === null) old.replaceChildren();
    submit.ariaDisabled = 'true';
    outcome.replaceChildren(note('Please wait…'));
    void Promise.resolve()
      .then(() => act((progress) => outcome.replaceChildren(progress)))
      .catch(problem)
      .then((result) => {
        submit.ariaDisabled = null;
        outcome.replaceChildren(result || '');
        if (result) outcome.scrollIntoView({ block: 'nearest' });
      });
  };
  return element('form', { onsubmit }, ...fields, submit, outcome);
}

/** Like `action`, but the button first opens the file chooser. */
export function fileAction(
  label: string,
  act: (file: File, show: Show) => Promise<Result>,
  className = '',
  ...fields: Child[]
): HTMLElement {
  const input = element('input', {
    type: 'file',
    hidden: true,
    onchange: () => form.requestSubmit(),
  });
  const form = action(
    label,
    (show) => act(input.files![0], show).finally(() => (input.value = '')),
    className,
    ...fields,
    input,
  );
  form.querySelector('button')!.onclick = (event) => {
    event.preventDefault();
    if (input.value === '') input.click();
  };
  return form;
}

/** Creates a button that opens the file chooser. Unlike `fileAction`, it shows no result. */
export function fileButton(
  label: string,
  onChosen: (files: File[]) => void,
  chooser: { multiple?: true; webkitdirectory?: true } = {},
  className = '',
): HTMLElement {
  const input = element('input', { ...chooser, type: 'file', hidden: true });
  input.onchange = () => {
    onChosen(Array.from(input.files!));
    input.value = '';
  };
  return element('div', {}, element('button', { className, onclick: () => input.click() }, label), input);
}

export function copyable(label: string, value: string): HTMLElement {
  const box = element('textarea', { value, readOnly: true, rows: Math.min(5, Math.ceil(value.length / 28)) });
  return action('Copy', () => copyText(value), '', field(label, box));
}

export function copyButton(label: string, text: string): HTMLElement {
  return Object.assign(
    action(label, () => copyText(text)),
    { className: 'copy' },
  );
}

async function copyText(text: string): Promise<Child> {
  try {
    await navigator.clipboard.writeText(text);
    return note('Copied.');
  } catch {
    return problem('This browser does not let the page copy. Select the text, and copy it yourself.');
  }
}

export function download(name: string, contents: Blob | Uint8Array | string): Child {
  // With this type, the browser never renders the contents under the page's origin.
  const href = URL.createObjectURL(new Blob([contents as BlobPart], { type: 'application/octet-stream' }));
  element('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  return note(`Look for ${name} in your downloads.`);
}
