/** Replaces Node's network modules. The HTTP client needs them only for private certificates, which a page cannot choose. */
export const Readable = undefined;
export const connect = undefined;
export const once = undefined;

export default {
  getDefaultAutoSelectFamilyAttemptTimeout: (): number => 0,
  setDefaultAutoSelectFamilyAttemptTimeout: (): void => undefined,
};
