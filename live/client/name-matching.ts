/** Matching of names and titles that users type. Systems differ in whether they send é as one code point or as two. */

/** Whether two texts are canonically equivalent in Unicode. */
export function isSameText(one: string, other: string): boolean {
  return one.normalize('NFC') === other.normalize('NFC');
}

/** Finds the last item with this name. Exact matches win, as older names may differ only in Unicode normalisation. */
export function findNamed<T>(items: readonly T[], name: string, nameOf: (item: T) => string): T | undefined {
  return (
    items.findLast((one) => nameOf(one) === name) ?? items.findLast((one) => isSameText(nameOf(one), name))
  );
}
