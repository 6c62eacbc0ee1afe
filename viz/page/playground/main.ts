/** The playground's entry point. It uses only relative URLs, so that any folder of any web server can hold it. */
import type { PlaygroundStart } from '../../playground-start.ts';
import { element } from '../elements.ts';
import { Playground } from './playground.ts';

const main = element('main', 'playground');
document.getElementById('loading')!.replaceWith(main);
try {
  const response = await fetch('start.json', { cache: 'no-cache' });
  if (!response.ok) throw new Error(`start.json: ${response.status} ${response.statusText}`);
  new Playground(main, (await response.json()) as PlaygroundStart);
} catch (error) {
  main.replaceChildren(element('p', 'notice', `The playground failed to load: ${(error as Error).message}`));
}
