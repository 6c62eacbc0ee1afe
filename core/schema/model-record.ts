import { name } from './manifest.ts';
import { flag, integer, list, optional, record, ref, type Of } from '../kernel/shape.ts';
import {
  channelShape,
  entryShape,
  MAX_PAGE,
  pageShape,
  verdictShape,
  versionId,
  withdrawalShape,
} from './model-documents.ts';

/** A page of chunk hashes, and the chunks stored locally. The disk retains a chunk only while a record refers to it. */
const heldRecordShape = record({
  id: versionId,
  page: integer,
  hashes: pageShape,
  chunks: list(ref, MAX_PAGE),
});
export type HeldRecord = Readonly<Of<typeof heldRecordShape>>;

/** A model's running and previous version, and whether the node should have the model at all. */
const currentRecordShape = record({
  name,
  id: versionId,
  previous: versionId,
  isTrial: flag,
  isWanted: flag,
});
export type CurrentRecord = Readonly<Of<typeof currentRecordShape>>;

/** A union of the model record types: exactly one field is not null. */
export const modelRecordShape = record({
  entry: optional(entryShape),
  channel: optional(channelShape),
  withdrawal: optional(withdrawalShape),
  verdict: optional(verdictShape),
  held: optional(heldRecordShape),
  current: optional(currentRecordShape),
});
export type ModelRecord = Readonly<Of<typeof modelRecordShape>>;

export function modelRecordOf(sort: Partial<ModelRecord>): ModelRecord {
  const none = { entry: null, channel: null, withdrawal: null, verdict: null, held: null, current: null };
  return { ...none, ...sort };
}

const PREFIX = 'model';
export const entryKey = (id: string): string => `${PREFIX}/entry/${id}`;
export const channelKey = (model: string): string => `${PREFIX}/channel/${model}`;
export const withdrawalKey = (id: string): string => `${PREFIX}/withdrawal/${id}`;
export const verdictKey = (id: string): string => `${PREFIX}/verdict/${id}`;
export const currentKey = (model: string): string => `${PREFIX}/current/${model}`;
export const heldKey = (id: string, page: number): string => `${PREFIX}/held/${id}/${page}`;
