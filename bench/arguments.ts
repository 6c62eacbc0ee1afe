/** Parses a command-line value as an integer from `least` to `most`, or throws a usage error. */
export function wholeNumber(option: string, given: string, least: number, most: number): number {
  const number = Number(given);
  if (/^\d+$/.test(given) && number >= least && number <= most) return number;
  const message = `${option} takes a whole number from ${least} to ${most}, not ${JSON.stringify(given)}`;
  throw Object.assign(new TypeError(message), { code: 'ERR_PARSE_ARGS_INVALID_OPTION_VALUE' });
}

/** Returns the command-line value if it is one of the choices, and throws a usage error otherwise. */
export function oneOf<const T extends string>(option: string, given: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one === given);
  if (choice !== undefined) return choice;
  const message = `${option} takes one of ${choices.join(', ')}, not ${JSON.stringify(given)}`;
  throw Object.assign(new TypeError(message), { code: 'ERR_PARSE_ARGS_INVALID_OPTION_VALUE' });
}
