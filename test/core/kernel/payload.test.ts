/** `npm run types` checks this file, and fails if a line that is marked as an error compiles. */
import { expect } from 'chai';
import type { Message } from '../../../core/base/message.ts';
import type { Step } from '../../../core/base/node.ts';
import { reply, send } from '../../../core/base/send.ts';
import type { Envelope } from '../../../core/kernel/envelope.ts';
import { expectBody, hasKind, payloadOf } from '../../../core/kernel/payload.ts';
import { DISK } from '../../../core/kernel/peers.ts';
import { DRAIN, kindOf, LOAD, loadBody, SIGN, SIGNED, signBody } from '../../../core/schema/kinds.ts';
import { CONTROL } from '../../../core/schema/message-classes.ts';
import { SET } from '../../../core/settings/settings.ts';
import type { Respond } from '../../../live/devices/device.ts';
import type { DeviceAnswer } from '../../../sim/devices/device-answer.ts';
import type { Sent } from '../../../sim/invariants/support/invariant.ts';

export function sending(step: Step, envelope: Envelope<typeof SIGN>): void {
  send(step, LOAD, DISK, { after: '' });
  // @ts-expect-error: an unknown field
  send(step, LOAD, DISK, { after: '', aftre: '' });
  // @ts-expect-error: a field of the wrong type
  send(step, LOAD, DISK, { after: 1 });
  // @ts-expect-error: a missing field
  send(step, LOAD, DISK, {});
  // @ts-expect-error: another kind's body
  send(step, LOAD, DISK, envelope.body);
  // @ts-expect-error: a body for a kind without fields
  send(step, DRAIN, DISK, envelope.body);
  // @ts-expect-error: a number that may be any kind
  send(step, envelope.n, DISK, {});
  reply(step, envelope, SET, { wanted: [{ name: 'retries', value: 1 }] });
  // @ts-expect-error: a missing field deep in a feature's message
  reply(step, envelope, SET, { wanted: [{ name: 'retries' }] });
}

export function responding(respond: Respond): DeviceAnswer[] {
  respond(SIGNED, { signature: '' });
  // @ts-expect-error: another kind's body
  respond(SIGNED, { hash: '' });
  return [
    { kind: SIGNED, body: { signature: '' }, delayUs: 0 },
    // @ts-expect-error: another kind's body
    { kind: SIGNED, body: { hash: '' }, delayUs: 0 },
  ];
}

export function checking({ kind, body }: Sent<{ watches: { sent: [typeof LOAD, typeof SIGN] } }>): string[] {
  return [
    kind === LOAD ? body.after : body.hash,
    // @ts-expect-error: a field of only one of the watched kinds
    body.after,
    // @ts-expect-error: a kind that the check does not watch
    kind === DRAIN ? 'drained' : '',
  ];
}

const COMMON = { operation: '', direction: '', class: CONTROL, costUs: 0 } as const;
const onSign = (_: Step, __: unknown, { body }: Envelope<typeof SIGN>): string => body.hash;

export const DECLARATIONS: Message<Step>[] = [
  { ...COMMON, kind: LOAD, body: loadBody, isPersonal: true, on: (_, { after }) => after },
  { ...COMMON, kind: SIGN, body: signBody, on: onSign },
  // @ts-expect-error: a misspelt flag
  { ...COMMON, kind: LOAD, body: loadBody, isPersonnal: true },
  // @ts-expect-error: another kind's shape
  { ...COMMON, kind: LOAD, body: signBody },
  // @ts-expect-error: another kind's handler
  { ...COMMON, kind: LOAD, body: loadBody, on: onSign },
  // @ts-expect-error: another kind's field
  { ...COMMON, kind: LOAD, body: loadBody, on: (_, { hash }) => hash },
];

describe('a message kind', () => {
  it('is the same number for the compiler and at run time', () => {
    const expected = [0, 95, 320, 2015] as const;
    const computed: typeof expected = [
      kindOf('DISCOVER', 0),
      kindOf('REQUEST', 31),
      kindOf('REQUEST', 32),
      kindOf('DEVICE', 255),
    ];
    expect(computed).to.deep.equal(expected);
  });

  it('gives access only to its own body', () => {
    const message = payloadOf(LOAD, { after: 'key' });
    expect(expectBody(message, LOAD).after).to.equal('key');
    expect(() => expectBody(message, SIGN)).to.throw('unexpected kind');
    expect(hasKind(message, [SIGN, LOAD])).to.equal(true);
    expect(hasKind(message, [SIGN])).to.equal(false);
  });
});
