import { expect } from 'chai';
import { FEATURES } from '../../../core/node/features.ts';
import * as kinds from '../../../core/schema/kinds.ts';
import { NOTES, TYPES, typeOfKind } from '../../../core/schema/kinds.ts';
import { createProtocol, KINDS, nameOfKind } from '../../../core/node/protocol.ts';
import { DEFAULT_PARAMETERS, PARAMETERS } from '../../../core/schema/parameters.ts';
import type { Shape } from '../../../core/kernel/shape.ts';
import { ALL_KINDS } from '../../support/arbitraries.ts';

const OF_FEATURES = FEATURES.flatMap(({ messages = [] }) => messages.map(({ kind }) => kind));

/** The tags of a shape and of all shapes in it. */
function tagsOf(shape: Shape): string[] {
  switch (shape.tag) {
    case 'optional':
    case 'list':
      return [shape.tag, ...tagsOf(shape.item)];
    case 'record':
    case 'variant':
      return [shape.tag, ...shape.shapes.flatMap(tagsOf)];
    case 'table':
      return [shape.tag, ...tagsOf(shape.key), ...tagsOf(shape.value)];
    case 'shared':
      return [shape.tag, ...tagsOf(shape.shape)];
    default:
      return [shape.tag];
  }
}

describe('the protocol table', () => {
  it('keeps the numbers of the six message types of §5.2 and of the device type', () => {
    const types = ['DISCOVER', 'ANNOUNCE', 'REQUEST', 'RESPONSE', 'REPLICATE', 'HEARTBEAT', 'DEVICE'];
    expect([...TYPES]).to.deep.equal(types);
  });

  it('keeps the pinned kind numbers', () => {
    expect(Object.fromEntries(ALL_KINDS.map(({ name, kind }) => [name, kind]))).to.deep.include({
      'DISCOVER/find': 0,
      'DISCOVER/offers': 1,
      'ANNOUNCE/manifest': 32,
      'ANNOUNCE/wanted': 33,
      'ANNOUNCE/exports': 34,
      'REQUEST/ask': 64,
      'REQUEST/run': 65,
      'REQUEST/cross': 66,
      'RESPONSE/found': 96,
      'RESPONSE/offered': 97,
      'RESPONSE/working': 98,
      'RESPONSE/answer': 99,
      'RESPONSE/refused': 100,
      'HEARTBEAT/beat': 160,
      'HEARTBEAT/session': 161,
      'DEVICE/store': 192,
      'DEVICE/stored': 193,
      'DEVICE/load': 194,
      'DEVICE/loaded': 195,
      'DEVICE/infer': 196,
      'DEVICE/inferred': 197,
      'DEVICE/noted': 198,
      'DEVICE/sign': 199,
      'DEVICE/signed': 200,
    });
  });

  it('gives each of the 256 operations of a type its own number', () => {
    const numbers = new Set<number>();
    for (const [index, type] of TYPES.entries())
      for (let operation = 0; operation < 256; operation++) {
        const kind = kinds.kindOf(type, operation);
        expect(typeOfKind(kind)).to.equal(index);
        numbers.add(kind);
      }
    expect(numbers.size).to.equal(7 * 256);
    expect([31, 32, 255].map((operation) => kinds.kindOf('REQUEST', operation))).to.deep.equal([
      95, 320, 1_887,
    ]);
    for (const operation of [-1, 0.5, 256])
      expect(() => kinds.kindOf('REQUEST', operation)).to.throw('from 0 to 255');
  });

  it('rejects a repeated number or name, and a handler without permitted senders', () => {
    const { body } = KINDS[kinds.FIND_OFFERS]!;
    const beat = { kind: kinds.BEAT, operation: 'beat', direction: '', body, class: 2, costUs: 0 } as const;
    expect(() => createProtocol([beat, { ...beat, operation: 'pulse' }])).to.throw(
      `HEARTBEAT/beat and HEARTBEAT/pulse both have number ${kinds.BEAT}`,
    );
    expect(() => createProtocol([beat, { ...beat, kind: kinds.PING }])).to.throw(
      'two messages are named HEARTBEAT/beat',
    );
    expect(() => createProtocol([{ ...beat, on: () => true }])).to.throw('must both be set');
  });

  it('gives each kind an index, a unique name, a direction, a section, a class and a cost', () => {
    expect(new Set(ALL_KINDS.map(({ name }) => name)).size).to.equal(ALL_KINDS.length);
    KINDS.forEach((entry, kind) => {
      if (entry === undefined) return;
      expect(entry.kind, entry.name).to.equal(kind);
      expect(entry.name).to.match(/^[A-Z]+\/[a-z-]+$/);
      expect(entry.name.split('/')[0]).to.equal(TYPES[typeOfKind(kind)]);
      expect(entry.direction, entry.name).to.include('→');
      if (!OF_FEATURES.includes(entry.kind)) expect(entry.section, entry.name).to.match(/^(§\d|R\d)/);
      expect(entry.class, entry.name).to.be.within(0, 5);
      expect(Number.isInteger(entry.costUs) && entry.costUs >= 0, entry.name).to.equal(true);
    });
  });

  it('has an entry for every number that is exported, and for no other', () => {
    const exported = Object.entries(kinds).filter(
      ([name, value]) =>
        /^[A-Z_]+$/.test(name) && typeof value === 'number' && !/^(NOTE|MAX|PLACED|ABSENT)_/.test(name),
    );
    const numbers = [...exported.map(([, value]) => value as number), ...OF_FEATURES];
    expect(new Set(numbers)).to.deep.equal(new Set(ALL_KINDS.map(({ kind }) => kind)));
    expect(numbers).to.have.length(ALL_KINDS.length);
  });

  it('flags the kinds that hold references, and those only', () => {
    for (const { name, body, hasRefs } of ALL_KINDS)
      expect(hasRefs, name).to.equal(tagsOf(body).includes('ref'));
    const flagged = ALL_KINDS.filter(({ hasRefs }) => hasRefs).map(({ name }) => name);
    expect(flagged).to.include.members([
      'REQUEST/ask',
      'REQUEST/run',
      'REQUEST/cross',
      'RESPONSE/answer',
      'DEVICE/infer',
      'DEVICE/inferred',
    ]);
    expect(flagged).not.to.include('RESPONSE/refused');
  });

  it('has only encodable bodies: records without tables or custom state structures', () => {
    for (const { name, body } of ALL_KINDS) {
      expect(body.tag, name).to.equal('record');
      for (const tag of tagsOf(body)) expect(tag, name).not.to.be.oneOf(['table', 'own']);
    }
  });

  it('names an unknown kind by its number', () => {
    expect(nameOfKind(kinds.ASK)).to.equal('REQUEST/ask');
    expect(nameOfKind(31)).to.equal('unknown/31');
    expect(NOTES[kinds.NOTE_READY]).to.equal('ready');
  });
});

describe('the parameters of the protocol', () => {
  for (const [name, entry] of Object.entries(PARAMETERS)) {
    it(`${name} has a default in its range, a unit, a source and a description`, () => {
      expect(entry.default).to.be.within(entry.least, entry.most);
      expect(DEFAULT_PARAMETERS[name as keyof typeof PARAMETERS]).to.equal(entry.default);
      expect(entry.unit).to.be.oneOf(['us', 'count', 'ppm']);
      expect(name.endsWith('Us')).to.equal(entry.unit === 'us');
      expect(entry.source).to.match(/^(R\d|own$)/);
      expect(entry.about.length).to.be.greaterThan(20);
    });
  }
});
