/** The playground's entry point. It uses only relative URLs, so that any folder of any web server can hold it. */
import { QUESTIONS } from '../../playground-questions.ts';
import { fetchStart } from '../../playground-start.ts';
import { element } from '../elements.ts';
import { Playground } from './playground.ts';

function showQuestions(root: HTMLElement): void {
  const links = QUESTIONS.map(({ question, path, hasSliders }) => {
    const hint = hasSliders
      ? 'Move sliders, and compare the results.'
      : 'Watch it on a map, and add faults with a click.';
    const link = element('a', '', element('b', '', question), hint);
    link.href = `${hasSliders ? 'explorer.html' : ''}?scenario=${path.replace(/.*\//, '')}`;
    return link;
  });
  const editor = Object.assign(element('a', '', 'Open the editor'), {
    href: '?scenario=pilot-three-clusters.yaml',
  });
  root.className = 'questions';
  root.append(
    element('h1', '', 'Watershed playground'),
    element(
      'p',
      '',
      'Choose a question about a federation of AI clusters. Your browser simulates the answer.',
    ),
    element('nav', '', ...links),
    element('p', '', editor, ' for all other scenarios and for your own files.'),
  );
}

const main = element('main', 'playground');
document.getElementById('loading')!.replaceWith(main);
try {
  const { builtIn, opened } = await fetchStart();
  const name = new URLSearchParams(location.search).get('scenario');
  if (name === null && opened !== undefined) new Playground(main, builtIn, opened);
  else if (name === null || name === '') showQuestions(main);
  else if (Object.hasOwn(builtIn, name)) new Playground(main, builtIn, { name, text: builtIn[name] });
  else throw new Error(`there is no scenario "${name}"; check the link`);
} catch (error) {
  main.replaceChildren(element('p', 'notice', `The playground failed to load: ${(error as Error).message}`));
}
