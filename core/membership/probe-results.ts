export const PROBED_NEVER = 0;
export const PROBED_IN_TIME = 1;
export const PROBED_LATE = 2;
export const PROBED_INDIRECTLY = 3;
export const PROBED_NO_REPLY = 4;
