import { expect } from 'chai';
import { DataFactory } from 'n3';
import { RDF_FORMAT_NAMES, RDF_FORMATS } from '../../../live/portability/rdf-formats.ts';
import { rebase } from '../../../live/portability/rebase.ts';
import { iriOfPath, POD_ROOT } from '../../../live/portability/resource-path.ts';
import { itLong } from '../../support/long.ts';

const MIB = 1024 * 1024;

describe('edge cases of archives', function () {
  this.timeout(120_000);
  /** Text with so many escapes that a recursive regular expression would overflow the stack. */
  const longText = '"a\\\n'.repeat(MIB / 2);

  for (const form of RDF_FORMAT_NAMES)
    itLong(`R6.2-3: a literal of many megabytes survives a round trip through ${form}`, async () => {
      const path = 'memory/long';
      const iri = iriOfPath(path);
      const literal = JSON.stringify(longText);
      const canonical = await RDF_FORMATS['n-quads'].read(`<${iri}> <${iri}#a> ${literal} .`, iri, path);
      const text = await RDF_FORMATS[form].write(canonical, iri);
      expect((await RDF_FORMATS[form].read(text, iri, path)) === canonical).to.equal(true);
    });

  it('an anonymous blank node does not collide with a label that N3.js generated earlier', async () => {
    const next = Number(DataFactory.blankNode().value.replace('n3-', '')) + 1;
    const read = (name: string) =>
      RDF_FORMATS.turtle.read(`_:${name} <x:n> "Ann". [] <x:n> "Bob".`, 'x:a', 'a');
    expect(await read(`n3-${next}`)).to.equal(await read('ann'));
  });

  it('R6.2-3: IRIs are rebased, but text that only looks like an IRI is not', () => {
    const line = `<${POD_ROOT}a> <${POD_ROOT}b> "<${POD_ROOT}c> \\"<${POD_ROOT}"^^<${POD_ROOT}d> .\n`;
    const moved = `<http://s/a> <http://s/b> "<${POD_ROOT}c> \\"<${POD_ROOT}"^^<http://s/d> .\n`;
    expect(rebase(line, POD_ROOT, 'http://s/')).to.equal(moved);
    expect(rebase(moved, 'http://s/', POD_ROOT)).to.equal(line);
    expect(rebase(`<x:a> <x:b> <${POD_ROOT}> .`, POD_ROOT, 'http://s/')).to.equal(
      '<x:a> <x:b> <http://s/> .',
    );
  });
});
