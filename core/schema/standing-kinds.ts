import { ANNOUNCE } from './message-types.ts';

/** Trust messages use operations 6 to 8 of ANNOUNCE. */
export const TESTIMONY = ANNOUNCE * 32 + 6;
export const LEVEL = ANNOUNCE * 32 + 7;
export const TESTIMONY_SUM = ANNOUNCE * 32 + 8;
