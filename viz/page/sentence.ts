/** Sentences with links. They hold only text, so names from a scenario never become markup. */
import type { Ranked } from '../words/ranking.ts';
import type { FrameHeader } from '../../sim/record/frame.ts';
import { formatClock } from '../words/clock.ts';
import { labelOfCluster, shortNodeName } from '../words/sentences.ts';
import type { Subject } from './store.ts';
import { counted, formatNumber } from '../../formats/quantity-text.ts';

/** A state of the dashboard. Absent fields stay as they are. */
export interface Target {
  readonly view?: string;
  readonly atUs?: number;
  readonly subject?: Subject;
  readonly options?: Readonly<Record<string, string>>;
}

export interface Link extends Target {
  readonly text: string;
}

export type Phrase = readonly (string | Link)[];
type Insert = string | number | Link | Phrase;

/** One topic of a run, e.g. its votes. The overview starts with the most important one. */
export interface Topic extends Ranked {
  readonly what: Phrase;
  readonly why: readonly Phrase[];
  /** Replaces `what` if another topic comes first and this one gets a single sentence. */
  readonly brief?: Phrase;
  /** The guarantees to name if this topic comes first and the scenario expects none in particular. */
  readonly guarantees?: readonly string[];
  /** Where the dashboard opens if this topic comes first. */
  readonly opening: Target;
}

/** A template tag that builds a phrase. Numbers get thousands separators. */
export function say(texts: TemplateStringsArray, ...inserts: readonly Insert[]): Phrase {
  return texts.flatMap((text, i) => {
    const insert = inserts[i] ?? [];
    return [text, typeof insert === 'number' ? formatNumber(insert) : insert].flat();
  });
}

export function plainText(phrase: Phrase): string {
  return phrase.map((part) => (typeof part === 'string' ? part : part.text)).join('');
}

/** Joins items as `a, b and c`. Items beyond `most` are only counted. */
export function listOf(items: readonly Insert[], most = 4): Phrase {
  const shown =
    items.length > most ? [...items.slice(0, most - 1), `${items.length - most + 1} others`] : items;
  return shown.flatMap((item, i) => say`${i === 0 ? '' : i === shown.length - 1 ? ' and ' : ', '}${item}`);
}

/** Formats `once` or `3 times`. */
export function formatTimes(count: number): string {
  return count === 1 ? 'once' : counted(count, 'time');
}

export function timeLink(atUs: number): Link {
  return { text: formatClock(atUs), atUs };
}

export function nodeLink({ clusters }: FrameHeader, name: string, atUs: number): Link {
  const text = clusters.length === 1 ? shortNodeName(name) : name;
  return { text, view: 'map', atUs, subject: { kind: 'node', name } };
}

export function clusterLink(header: FrameHeader, name: string, view = 'map'): Link {
  const text = labelOfCluster(header, name);
  return view === 'map'
    ? { text, view, subject: { kind: 'cluster', name } }
    : { text, view, options: { cluster: name } };
}
