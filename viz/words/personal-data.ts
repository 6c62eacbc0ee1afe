/** The notice in a page, and in the terminal, if an export has rows or small totals from a table of real members. */
export const PERSONAL_DATA =
  'These results hold personal data. They omit members’ names and ids, but show the names of groups and can describe single people. Share them only with readers who may see the original table or log.';
