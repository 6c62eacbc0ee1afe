import { expect } from 'chai';
import fc from 'fast-check';
import { ANY_DISK, portablePaths, type Disk } from '../../../live/portability/portable-paths.ts';
import { testSeed } from '../../support/seeds.ts';

const assign = (paths: string[], disk = ANY_DISK): string[] => {
  const assigned = portablePaths(paths, disk);
  return paths.map((path) => assigned.get(path)!);
};
const diskWith = (saved: string[]): Disk => ({
  ...ANY_DISK,
  list: (folder) =>
    saved
      .filter((path) => path.startsWith(folder))
      .map((path) => /^[^/]*\/?/.exec(path.slice(folder.length))![0]),
});
const NAMES = [
  'a',
  'A',
  'a.',
  'a ',
  'a?',
  'a*',
  'a_',
  'aux.tar.gz',
  'σ',
  'ς',
  '河'.repeat(99),
  '河'.repeat(98),
];
const pathsOf = (names: string[]) =>
  fc.uniqueArray(
    fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 3 }).map((parts) => parts.join('/')),
  );

describe('portable paths', () => {
  it('change only the names that the disk rejects', () => {
    const paths = ['Misc./19:30.txt', 'aux.txt', 'A.txt', 'a.txt', 'Zürich/写真.txt'];
    expect(assign(paths, { ...ANY_DISK, accepts: () => true, ignoresCase: () => false })).to.deep.equal(
      paths,
    );
    expect(assign(paths).map((path) => path.replace(/~\w{8}/g, '~'))).to.deep.equal([
      'Misc_~/19_30~.txt',
      'aux_~.txt',
      'A.txt',
      'a~.txt',
      'Zürich/写真.txt',
    ]);
  });

  it('are valid and distinct, even if stored names equal the substitutes of others', () => {
    const property = fc.property(pathsOf([...NAMES, ...assign(NAMES)]), (paths) => {
      const saved = assign(paths);
      const folded = saved.map((path) => `${path.toUpperCase()}/`);
      for (const path of folded) expect(folded.filter((other) => other.startsWith(path))).to.have.length(1);
      for (const name of saved.flatMap((path) => path.split('/'))) {
        expect(name).not.to.match(/[?*]|[. ]$|^aux\./);
        expect(Buffer.byteLength(name)).to.be.at.most(255);
      }
      expect(assign(paths.toReversed(), diskWith(saved))).to.deep.equal(saved.toReversed());
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });

  it('stay with their files when a later download has more files', () => {
    const property = fc.property(pathsOf(NAMES), pathsOf(NAMES), (first, added) => {
      const saved = assign(first);
      expect(assign([...added, ...first], diskWith(saved)).slice(added.length)).to.deep.equal(saved);
    });
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });
});
