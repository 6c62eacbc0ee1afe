/**
 * The offsets of a person's request numbers in each further role. A key that has several roles needs a separate range for
 * each, because a request is identified by its sender and its number.
 */
export const NUMBER_OFFSETS = {
  pods: 2 ** 24,
  agents: 2 ** 25,
  apiKeys: 2 ** 26,
  successor: 2 ** 27,
} as const;
