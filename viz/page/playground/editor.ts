/** The scenario editor, with the loader's errors marked in the text and listed below it. */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { lintGutter, setDiagnostics } from '@codemirror/lint';
import { EditorState } from '@codemirror/state';
import { EditorView, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { MAX_REPORTED, type Problem } from '../../../formats/problem-report.ts';
import { buttonOf, element } from '../elements.ts';
import type { TextEdit } from './add-fault.ts';
import type { CheckResult } from './messages.ts';

const COLOURS = HighlightStyle.define([
  { tag: tags.comment, color: 'var(--faint)' },
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: [tags.labelName, tags.string], color: 'var(--caution)' },
]);

export interface EditorHandlers {
  readonly onChange: () => void;
  /** Called on Ctrl-Enter. */
  readonly onRun: () => void;
}

export class Editor {
  private readonly view: EditorView;
  private readonly list = element('ul', 'problems');
  private readonly handlers: EditorHandlers;

  constructor(parent: HTMLElement, handlers: EditorHandlers) {
    this.handlers = handlers;
    this.view = new EditorView({ parent });
    this.list.dataset['test'] = 'problems';
    this.list.setAttribute('aria-label', 'Errors in the scenario');
    this.list.setAttribute('aria-live', 'polite');
    parent.after(this.list);
    this.load('');
  }

  get text(): string {
    return this.view.state.doc.toString();
  }

  /** Replaces the text and clears the undo history. */
  load(text: string): void {
    const { onChange, onRun } = this.handlers;
    const run = { key: 'Mod-Enter', run: () => (onRun(), true) };
    const extensions = [
      [lineNumbers(), lintGutter(), history(), yaml(), syntaxHighlighting(COLOURS), EditorView.lineWrapping],
      keymap.of([run, ...defaultKeymap, ...historyKeymap]),
      EditorView.contentAttributes.of({
        'aria-label': 'Scenario in YAML',
        'data-test': 'editor',
        tabindex: '0',
      }),
      EditorView.updateListener.of(({ docChanged }) => docChanged && onChange()),
    ];
    this.view.setState(EditorState.create({ doc: text, extensions }));
    this.list.replaceChildren();
  }

  /** Applies an edit that the user can undo, and scrolls the editor to it without moving the page. */
  apply(edit: TextEdit): void {
    const { view } = this;
    const end = edit.from + edit.insert.length;
    view.dispatch({ changes: edit, selection: { anchor: end } });
    view.scrollDOM.scrollTop = view.lineBlockAt(end).bottom - view.scrollDOM.clientHeight / 2;
  }

  /** Shows the result of checking the current text, whose file name is `name`. */
  showProblems(name: string, { problems, notes }: CheckResult): void {
    const { view } = this;
    const { doc } = view.state;
    const shown = problems.slice(0, MAX_REPORTED).map((problem) => {
      const { file, line, column, length } = problem;
      const isHere = file === name && line > 0 && line <= doc.lines;
      const from = isHere ? Math.min(doc.line(line).from + column - 1, doc.length) : 0;
      const place = [file === name ? '' : file, line === 0 ? '' : `line ${line}, column ${column}`]
        .filter(Boolean)
        .join(', ');
      return { isHere, from, to: Math.min(from + length, doc.length), place, message: describe(problem) };
    });
    const marks = shown
      .filter(({ isHere }) => isHere)
      .map(({ from, to, message }) => ({ from, to, message, severity: 'error' as const }));
    view.dispatch(setDiagnostics(view.state, marks));
    const items = shown.map(({ isHere, from, to, place, message }) => {
      const button = buttonOf('', {}, element('b', '', place === '' ? '' : `${place}: `), message);
      button.addEventListener('click', () => {
        if (isHere && to <= view.state.doc.length)
          view.dispatch({ selection: { anchor: from, head: to }, scrollIntoView: true });
        view.focus();
      });
      return element('li', '', button);
    });
    const rest = problems.length - shown.length;
    const remarks = [
      ...(rest > 0 ? [`${rest} more errors are not shown.`] : []),
      ...notes.map((note) => `Note: ${note}`),
    ];
    this.list.replaceChildren(...items, ...remarks.map((text) => element('li', 'note', text)));
  }
}

function describe({ found, expected, hint }: Problem): string {
  const sentence = expected === '' ? found : `${found}; expected ${expected}`;
  return hint === '' ? sentence : `${sentence}. ${hint.charAt(0).toUpperCase()}${hint.slice(1)}`;
}
