/** Notes on upstreams that may be misconfigured. They are not problems, because some servers answer to any name. */
import type { Upstream } from '../upstream/upstream.ts';
import type { Note } from './problem.ts';

const MAX_NAMES = 10;
const MAX_NAME_LENGTH = 200;

export function* listUpstreamNotes(upstreams: Iterable<Upstream>): Generator<Note> {
  for (const { config, otherNames } of upstreams) {
    if (otherNames.length === 0) continue;
    const names = otherNames.slice(0, MAX_NAMES).map((name) => `"${name.slice(0, MAX_NAME_LENGTH)}"`);
    const more = otherNames.length > MAX_NAMES ? ` and ${otherNames.length - MAX_NAMES} more` : '';
    yield {
      code: 'upstream-name',
      message: `The upstream of ${config.model} does not list "${config.upstreamModel}", so requests may fail. It lists ${names.join(', ')}${more}.`,
      remedy:
        'Set `upstreamModel` in node.yaml to a listed name, and restart. If the server answers to any name, as llama.cpp does, this note ends with the first successful request.',
    };
  }
}
