import { ANNOUNCE, DEVICE, DISCOVER, REPLICATE, REQUEST, RESPONSE } from './message-types.ts';

/** Model messages use operations 24 to 31 of each type. */

export const MODEL_ROUND = DISCOVER * 32 + 24;
export const FIND_HOLDERS = DISCOVER * 32 + 25;
export const FIND_CANARY = DISCOVER * 32 + 26;
export const MODEL_NEWS = ANNOUNCE * 32 + 24;
export const CANARY = ANNOUNCE * 32 + 25;
export const MODEL = REQUEST * 32 + 24;
export const PAGE_WANTED = REQUEST * 32 + 25;
export const CHUNK_WANTED = REQUEST * 32 + 26;
export const HOLDER = RESPONSE * 32 + 24;
export const MODEL_STATE = RESPONSE * 32 + 25;
export const MODEL_PAGE = REPLICATE * 32 + 24;
export const CHUNK = REPLICATE * 32 + 25;
export const MODEL_STOCK = REPLICATE * 32 + 26;
export const LOAD_MODEL = DEVICE * 32 + 24;
export const MODEL_LOADED = DEVICE * 32 + 25;
export const UNLOAD_MODEL = DEVICE * 32 + 26;
export const MODEL_UNLOADED = DEVICE * 32 + 27;
export const CONTENT_FALSE = DEVICE * 32 + 31;

/** The download requests. Peered bridges may also send them, subject to the peering's exports (R5.2-4). */
export const DOWNLOAD_KINDS = [FIND_HOLDERS, PAGE_WANTED, CHUNK_WANTED];
/** The model messages that only members and peered bridges may send (R5.1-2). */
export const MODELS_FOR_MEMBERS = [MODEL_ROUND, FIND_CANARY, CANARY, ...DOWNLOAD_KINDS];
